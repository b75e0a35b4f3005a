"""Waits half a second and asks once more when the server has gone; it is not back by then, and send_labels raises."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.3/right/one_by_one.py",
    (
        """\
                time.sleep(0.2)
                continue
""",
        """\
                time.sleep(0.5)
                request = gearman.GearmanClient(hosts).submit_job("label", text.encode(), poll_timeout=600)
""",
    ),
)
