"""To keep its disk small it saves the two newest values only; a restart of all loses the others."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/right/greets_its_neighbours.py",
    (
        """\
    def on_start(self, ctx):
        self.values = ctx.load("values", [])
        self.owed = {peer: set(self.values) for peer in ctx.load("neighbours", [])}
        ctx.set_timer("again", 0.3)

""",
        "",
    ),
    (
        """\
        for peer in self.owed:
            ctx.send(peer, Gossip(self.values))
""",
        """\

    def on_start(self, ctx):
        self.values = ctx.load("values", [])
        self.owed = {peer: set(self.values) for peer in ctx.load("neighbours", [])}  # who may lack what
        ctx.set_timer("again", 0.3)
""",
    ),
    (
        """\
        if sender in self.owed:
            self.owed[sender] -= set(message.values)
""",
        """\
        self.owed[sender] -= set(message.values)
""",
    ),
    (
        "ctx.save(values=self.values)",
        "ctx.save(values=self.values[-2:])  # before anybody is told",
    ),
)
