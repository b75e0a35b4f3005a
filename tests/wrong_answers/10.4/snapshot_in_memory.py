"""Does not save the leader's snapshot."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/10.4/1.py",
    (
        "self.keep(message.count, message.last_term, self.log[message.count :] if known else [], ctx)",
        "self.log = Log(self.log[message.count :] if known else [], message.count, message.last_term)",
    ),
)
