"""Break requirement 7: an old checkpoint arrives just before a failover."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/right/periodic_checkpoints.py",
    ("if message.index > self.index:", "if message.index != self.index:"),
)
