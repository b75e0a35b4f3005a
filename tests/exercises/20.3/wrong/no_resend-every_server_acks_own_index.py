"""Break requirement 8: a middle server acknowledges an update, and crashes before it is passed
on.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.3/right/periodic_tail_acks.py",
    ("elif self.before:", "if self.before:"),
)
