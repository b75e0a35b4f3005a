"""A delayed refusal lowers the proposer's round, so it uses a ballot twice."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/11.1/handlers_and_timer.py",
    ("self.round = max(self.round, message.promised[0])", "self.round = message.promised[0]"),
)
