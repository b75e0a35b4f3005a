"""Leaves the commits to the client."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.2/right/commits_each_job.py",
    ('        "enable.auto.commit": False,\n', ""),
    ("        consumer.commit(message, asynchronous=False)\n", ""),
)
