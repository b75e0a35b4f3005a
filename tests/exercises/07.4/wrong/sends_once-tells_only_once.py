"""Tells its totals once, at each Add: what a partition swallows never arrives."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.4/right/up_and_down.py",
    (
        """\
        self.up, self.down = {}, {}
        ctx.set_timer("tell", 0.2)
""",
        """\
        self.up, self.down = {}, {}
""",
    ),
    (
        """\
    def on_timer(self, name, ctx):
        self.tell(ctx)
        ctx.set_timer("tell", 0.2)

""",
        "",
    ),
    (
        """\
        side[ctx.me] = side.get(ctx.me, 0) + abs(message.delta)
""",
        """\
        side[ctx.me] = side.get(ctx.me, 0) + abs(message.delta)
        self.tell(ctx)
""",
    ),
)
