"""n2 keeps the copies beside its log, and shows them to nobody when n1 is dead."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/base/3.py",
    (
        'self.committed = ctx.load("committed", {})',
        'self.committed, self.copies = ctx.load("committed", {}), ctx.load("copies", {})',
    ),
    (
        """\
        log = self.logs.setdefault(message.key, [])
        if message.record[0] == len(log):
            log.append(message.record[1])
            ctx.save(logs=self.logs)
""",
        """\
        log = self.copies.setdefault(message.key, [])
        if message.record[0] == len(log):
            log.append(message.record[1])
            ctx.save(copies=self.copies)
""",
    ),
)
