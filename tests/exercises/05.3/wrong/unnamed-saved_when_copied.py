"""Breaks "an offset stands for one message for ever": n1 writes a record to its disk only when n2 has it; after a
crash in between n1 gives the offset to the next message, and n2 keeps the first one there."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/base/4.py",
    (
        """\
        log.append(message.msg)
        ctx.save(logs=self.logs)
""",
        """\
        log.append(message.msg)
""",
    ),
    (
        """\
            ctx.save(copied=self.copied)
""",
        """\
            ctx.save(copied=self.copied, logs={key: log[: self.copied.get(key, 0)] for key, log in self.logs.items()})
        ctx.save(logs=self.logs)
""",
    ),
)
