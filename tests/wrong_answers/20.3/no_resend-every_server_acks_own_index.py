"""Break requirement 8: a middle server acknowledges an update, and crashes before it is passed
on.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/20.3/periodic_tail_acks.py",
    ("elif self.before:", "if self.before:"),
)
