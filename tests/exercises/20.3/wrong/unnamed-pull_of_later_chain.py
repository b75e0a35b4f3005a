"""A tail that has not learned of a join hands over its log, and keeps committing."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.3/right/polls_predecessor.py",
    ("self.ready and message.number == self.chain.number", "self.ready and message.number >= self.chain.number"),
)
