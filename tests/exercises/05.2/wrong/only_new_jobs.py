"""Begins where the log ends."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.2/right/commits_each_job.py",
    ('        "auto.offset.reset": "earliest",\n', ""),
)
