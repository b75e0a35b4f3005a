"""Expects a handler for every method that somebody calls."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/base/1.py",
    (
        """\
        if handler is None:
            return None
""",
        "",
    ),
)
