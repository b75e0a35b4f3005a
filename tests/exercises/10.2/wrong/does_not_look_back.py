"""Looks whether there is an entry before, and not which one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.2/base/1.py",
    (
        "if self.log.term_at(message.prev_log_index) != message.prev_log_term:",
        "if message.prev_log_index > len(self.log):",
    ),
)
