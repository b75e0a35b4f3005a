"""Takes only the very next number for a new deposit."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/base/1.py",
    (
        """\
            if request.number < number:
                context.abort(StatusCode.FAILED_PRECONDITION, "an old copy")
""",
        """\
            if request.number not in (number, number + 1):
                context.abort(StatusCode.FAILED_PRECONDITION, "not the next number")
""",
    ),
    (
        "if error.code() not in (StatusCode.UNAVAILABLE, StatusCode.DEADLINE_EXCEEDED):",
        "if error.code() == StatusCode.INVALID_ARGUMENT:",
    ),
)
