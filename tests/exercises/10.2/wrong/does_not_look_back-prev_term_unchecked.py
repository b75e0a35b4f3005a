"""Checks only that it has an entry before the new ones, not its term: logs that differ are joined."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.2/right/first_conflict.py",
    (
        "if self.log.term_at(message.prev_log_index) != message.prev_log_term:",
        "if self.log.term_at(message.prev_log_index) is None:",
    ),
)
