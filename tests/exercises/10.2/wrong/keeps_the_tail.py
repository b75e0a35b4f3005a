"""Replaces the entry that differs, and keeps those behind it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.2/base/1.py",
    (
        """\
                self.replace_entries_after(count, message.entries[count - message.prev_log_index :], ctx)
""",
        """\
                self.replace_entries_after(
                    count,
                    [
                        *message.entries[count - message.prev_log_index :],
                        *self.log[message.prev_log_index + len(message.entries) :],
                    ],
                    ctx,
                )
""",
    ),
)
