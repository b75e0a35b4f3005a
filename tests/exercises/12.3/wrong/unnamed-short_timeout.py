"""Waits two seconds for a job and counts no answer as a failure: with a slow label or a late worker a text is
sent again, or given up although it has not failed three times."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.3/right/one_by_one.py",
    (
        'request = gearman.GearmanClient(hosts).submit_job("label", text.encode(), poll_timeout=600)',
        'request = gearman.GearmanClient(hosts).submit_job("label", text.encode(), poll_timeout=2)',
    ),
    (
        """\
            if request.state == "FAILED":
                failures += 1
""",
        """\
            failures += 1
""",
    ),
)
