"""Compares the last terms alone."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.2/base/1.py",
    (
        "return (message.last_log_term, message.last_log_index) >= (self.log.term_at(len(self.log)), len(self.log))",
        "return message.last_log_term >= self.log.term_at(len(self.log))",
    ),
)
