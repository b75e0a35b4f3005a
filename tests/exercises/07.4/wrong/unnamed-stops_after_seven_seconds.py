"""The node gossips for only seven seconds after each change, but a partition may last longer."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.4/base/1.py",
    (
        """\
        self.up, self.down = {}, {}
        ctx.set_timer("tell", 0.1)
""",
        """\
        self.up, self.down, self.left = {}, {}, 0
""",
    ),
    (
        """\
        ctx.reply(message, AddOk())
""",
        """\
        ctx.reply(message, AddOk())
        self.left = 70
        ctx.set_timer("tell", 0.1)
""",
    ),
    (
        """\
            ctx.send(peer, Totals(self.up, self.down))
        ctx.set_timer("tell", 0.1)
""",
        """\
            ctx.send(peer, Totals(self.up, self.down))
        self.left -= 1
        if self.left:
            ctx.set_timer("tell", 0.1)
""",
    ),
)
