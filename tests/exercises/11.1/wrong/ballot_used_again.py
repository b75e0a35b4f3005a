"""A node does not save the ballots that it uses, only those that it promises."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/1.py",
    ("self.waiting = []", "self.waiting, self.round = [], 0"),
    (
        """\
            self.ballot = self.promised = [self.promised[0] + 1, ctx.me]
            ctx.save(promised=self.promised)
""",
        """\
            self.round = max(self.round, self.promised[0]) + 1
            self.ballot = [self.round, ctx.me]
""",
    ),
)
