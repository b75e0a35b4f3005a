"""Make three attempts of half a second each."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/base/1.py",
    ("timeout_s = 0.2", "timeout_s = 0.5"),
)
