"""Adds what is new, and keeps its own entries."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.2/base/1.py",
    (
        """\
        for count, entry in enumerate(message.entries, message.prev_log_index):
            if self.log.term_at(count + 1) != entry.term:
""",
        """\
        for count in range(message.prev_log_index, message.prev_log_index + len(message.entries)):
            if self.log.term_at(count + 1) is None:
""",
    ),
)
