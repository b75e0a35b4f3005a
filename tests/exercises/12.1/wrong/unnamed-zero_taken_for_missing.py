"""Tests the fields for truth, so a job with a 0 in it is dead-lettered. Breaks 'Each job counts once'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.1/right/script_and_generator.py",
    (
        "if job_id is None or not isinstance(a, int) or not isinstance(b, int):",
        "if not all((job_id, a, b)) or not isinstance(a, int) or not isinstance(b, int):",
    ),
)
