"""Replaces the entry that differs, and keeps those behind it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/10.2/1.py",
    (
        """\
                self.change_log(count, message.entries[count - message.prev :], ctx)
""",
        """\
                self.change_log(
                    count,
                    [*message.entries[count - message.prev :], *self.log[message.prev + len(message.entries) :]],
                    ctx,
                )
""",
    ),
)
