"""Begins a ballot without saving its number; only its own Prepare, which may be slow or lost, would. A node that
crashes and starts again can use the same ballot for another value; breaks 'all clients are told the same
value'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/2.py",
    (
        """\
        self.ballot = self.promised = [self.promised[0] + 1, ctx.me]
        ctx.save(promised=self.promised)
""",
        """\
        self.ballot = [self.promised[0] + 1, ctx.me]
""",
    ),
)
