"""Takes silence for a refusal."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/02.3/1.py",
    (
        "if error.code() not in (StatusCode.UNAVAILABLE, StatusCode.DEADLINE_EXCEEDED):",
        "if error.code() is not StatusCode.UNAVAILABLE:",
    ),
)
