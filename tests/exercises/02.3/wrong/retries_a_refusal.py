"""Tries again whatever the bank said."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/base/1.py",
    (
        """\
                if error.code() not in (StatusCode.UNAVAILABLE, StatusCode.DEADLINE_EXCEEDED):
                    return "refused", None
        return "unknown", None
""",
        """\
                code = error.code()
        return ("refused" if code is StatusCode.INVALID_ARGUMENT else "unknown"), None
""",
    ),
)
