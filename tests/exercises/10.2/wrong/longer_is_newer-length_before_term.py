"""Compares lengths first: a long log of an old term wins, and committed entries are overwritten."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.2/right/first_conflict.py",
    (
        "return (message.last_log_term, message.last_log_index) >= (self.log.term_at(len(self.log)), len(self.log))",
        "return (message.last_log_index, message.last_log_term) >= (len(self.log), self.log.term_at(len(self.log)))",
    ),
)
