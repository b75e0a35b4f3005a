"""Expects a handler for every method that somebody calls."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/02.2/1.py",
    (
        """\
        if handler is None:
            return None
""",
        "",
    ),
)
