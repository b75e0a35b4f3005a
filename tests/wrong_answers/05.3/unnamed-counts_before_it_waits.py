"""Counts what is in its log, waits for the copy, and only then adds to its log."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/05.3/1.py",
    (
        """\
        self.add(message.key, record, ctx)
        await self.copied(Copy(message.key, record), ctx)
""",
        """\
        await self.copied(Copy(message.key, record), ctx)
        self.add(message.key, record, ctx)
""",
    ),
)
