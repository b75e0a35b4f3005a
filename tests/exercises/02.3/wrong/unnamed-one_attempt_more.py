"""Counts the attempts after the first one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/base/2.py",
    ("for _attempt in range(attempts):", "for _attempt in range(attempts + 1):"),
)
