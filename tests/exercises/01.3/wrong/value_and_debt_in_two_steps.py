"""The value is saved, and then whom it is owed to."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/base/1.py",
    (
        'self.owed = {peer: set(self.values) for peer in ctx.load("neighbours", [])}',
        'self.owed = {peer: set(values) for peer, values in ctx.load("owed", {}).items()}',
    ),
    ("ctx.save(neighbours=list(self.owed))", "self.save_debts(ctx)"),
    (
        """\
        self.owed[sender] -= set(message.values)
""",
        """\
        self.owed[sender] -= set(message.values)
        self.save_debts(ctx)

    def save_debts(self, ctx):
        ctx.save(owed={peer: sorted(values) for peer, values in self.owed.items()})
""",
    ),
    (
        """\
                    ctx.send(peer, Gossip(new))
""",
        """\
                    ctx.send(peer, Gossip(new))
            self.save_debts(ctx)
""",
    ),
)
