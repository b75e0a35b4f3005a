"""A new tail applies the first update before it has the state, which then replaces it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.3/right/periodic_tail_acks.py",
    ("if self.ready and sender == self.before and", "if sender == self.before and"),
)
