"""Breaks "an offset stands for one message for ever": the next offset is a counter that only clients' messages move,
not copies. When n1 is dead, n2 counts from 0, where n1's messages are."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/base/1.py",
    (
        """\
        self.logs = ctx.load("logs", {})  # for each key its records, [offset, msg]
""",
        """\
        self.logs = ctx.load("logs", {})  # for each key its records, [offset, msg]
        self.next = ctx.load("next", {})  # for each key the offset of its next message
""",
    ),
    (
        """\
        offset = self.end(message.key)
        self.logs.setdefault(message.key, []).append([offset, message.msg])
        ctx.save(logs=self.logs)
""",
        """\
        offset = self.next.get(message.key, 0)
        self.next[message.key] = offset + 1
        self.logs.setdefault(message.key, []).append([offset, message.msg])
        ctx.save(logs=self.logs, next=self.next)
""",
    ),
)
