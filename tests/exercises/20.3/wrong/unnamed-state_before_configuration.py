"""A spare that receives the state before its first configuration acts as a whole chain."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.3/right/periodic_tail_acks.py",
    ("if sender == self.before and not self.ready:", "if not self.ready:"),
)
