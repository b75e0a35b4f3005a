"""Takes silence for a refusal."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/base/1.py",
    (
        "if error.code() not in (StatusCode.UNAVAILABLE, StatusCode.DEADLINE_EXCEEDED):",
        "if error.code() is not StatusCode.UNAVAILABLE:",
    ),
)
