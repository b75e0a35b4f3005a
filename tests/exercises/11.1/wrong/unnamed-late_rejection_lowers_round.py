"""A delayed refusal lowers the proposer's round, so it uses a ballot twice."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/right/handlers_and_timer.py",
    ("self.round = max(self.round, message.promised[0])", "self.round = message.promised[0]"),
)
