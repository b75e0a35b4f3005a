"""Pings 0 to 4. Breaks "ping the numbers 1 to 5"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/00.2/right/one_timer_set_anew.py",
    ("self.number = 1", "self.number = 0"),
    ("if self.number <= 5:", "if self.number < 5:"),
)
