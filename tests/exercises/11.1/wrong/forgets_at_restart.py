"""Nothing is saved."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/1.py",
    (
        """\
            self.ballot = self.promised = [self.promised[0] + 1, ctx.me]
            ctx.save(promised=self.promised)
""",
        """\
            self.ballot = self.promised = [self.promised[0] + 1, ctx.me]
""",
    ),
    ("            ctx.save(promised=self.promised)\n", ""),
    ("            ctx.save(promised=self.promised, accepted=self.accepted)\n", ""),
)
