"""A node stops gossiping ten seconds after its last Add, so a longer partition is never repaired."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.4/production/forgets_totals_in_a_crash.py",
    (
        """\
        self.decrements = {}
""",
        """\
        self.decrements = {}
        self.changed_at = ctx.now()
""",
    ),
    (
        """\
        totals[ctx.me] = totals.get(ctx.me, 0) + abs(message.delta)
""",
        """\
        totals[ctx.me] = totals.get(ctx.me, 0) + abs(message.delta)
        self.changed_at = ctx.now()
""",
    ),
    (
        """\
        for peer in ctx.peers:
            ctx.send(peer, Totals(self.increments, self.decrements))
""",
        """\
        if ctx.now() - self.changed_at < 10:
            for peer in ctx.peers:
                ctx.send(peer, Totals(self.increments, self.decrements))
""",
    ),
)
