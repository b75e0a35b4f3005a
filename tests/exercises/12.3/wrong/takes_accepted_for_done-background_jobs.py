"""Sends background jobs and takes CREATED for done: it returns before anything is printed, and hears of no
failure."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.3/right/one_by_one.py",
    (
        'request = gearman.GearmanClient(hosts).submit_job("label", text.encode(), poll_timeout=600)',
        'request = gearman.GearmanClient(hosts).submit_job("label", text.encode(), background=True)',
    ),
    ('if request.state == "COMPLETE":', 'if request.state == "CREATED":'),
)
