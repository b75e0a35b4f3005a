"""Break requirement 8: the old tail crashes during a join, and its predecessor sends no state."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.3/right/periodic_tail_acks.py",
    (
        """\
        self.ready = False
""",
        """\
        self.ready = False
        self.was_tail = False
""",
    ),
    (
        """\
        self.after = row[row.index(ctx.me) + 1]
""",
        """\
        self.after = row[row.index(ctx.me) + 1]
        self.was_tail |= self.after is None
""",
    ),
    (
        "if self.after == self.chain.joining:",
        "if self.was_tail and self.after == self.chain.joining:",
    ),
)
