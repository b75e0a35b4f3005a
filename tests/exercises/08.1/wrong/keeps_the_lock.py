"""Leaves the lock to its time to live."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.1/right/one_script.py",
    ("redis.call('DEL', KEYS[1])\n", ""),
)
