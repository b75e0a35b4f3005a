"""Gives up after ten connection attempts, which are two seconds apart."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/one_by_one.py",
    ("while left:\n        try:", "for _ in range(10):\n        if not left:\n            break\n        try:"),
    ("sleep(0.2)", "sleep(2)"),
)
