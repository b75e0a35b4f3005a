"""Is off by one and never pings 5. Breaks "ping the numbers 1 to 5"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/00.2/right/one_timer_set_anew.py",
    ("if self.number <= 5:", "if self.number < 5:"),
)
