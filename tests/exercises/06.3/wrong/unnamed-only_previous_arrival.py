"""Compares with the key's previous arrival, not the newest: of 3, 1, 2 only 1 is late."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.3/right/newest_per_key.py",
    ("newest[key] = max(number, newest.get(key, -1))", "newest[key] = number"),
)
