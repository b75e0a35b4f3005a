"""The abort after a timeout is announced, but not saved."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/base/1.py",
    (
        """\
        self.decide(name, False, ctx)

    def decide(self, txid, commit, ctx):
""",
        """\
        self.decide(name, False, ctx, save=False)

    def decide(self, txid, commit, ctx, save=True):
""",
    ),
    (
        """\
        ctx.save(decisions=self.decisions)
""",
        """\
        if save:
            ctx.save(decisions=self.decisions)
""",
    ),
)
