"""Break requirement 7: a late configuration makes a former tail answer again."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.3/right/periodic_tail_acks.py",
    (
        "if message.number <= self.chain.number:",
        "if message.number == self.chain.number:",
    ),
)
