"""Demands both a term as late and a log as long: a shorter log of a later term is refused, though it is newer."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.2/right/first_conflict.py",
    (
        "return (message.last_log_term, message.last_log_index) >= (self.log.term_at(len(self.log)), len(self.log))",
        "return message.last_log_term >= self.log.term_at(len(self.log)) and message.last_log_index >= len(self.log)",
    ),
)
