"""A neighbour that has not answered five times is left alone."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/base/1.py",
    (
        'self.values = ctx.load("values", [])',
        'self.values, self.tries = ctx.load("values", []), {}',
    ),
    (
        """\
            if values:
                ctx.send(peer, Gossip(sorted(values)))
""",
        """\
            for value in sorted(values):
                tries = self.tries[peer, value] = self.tries.get((peer, value), 0) + 1
                if tries <= 5:
                    ctx.send(peer, Gossip([value]))
""",
    ),
)
