"""Whoever starts listens first, and follows the leader that there is."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.1/base/1.py",
    (
        """\
    def on_start(self, ctx):
        self.elect(ctx)
""",
        """\
    def on_start(self, ctx):
        self.leader = None
        ctx.set_timer("silence", 0.5)
""",
    ),
    (
        """\
        if sender < ctx.me:
            self.elect(ctx)
        else:
            self.leader = sender
            ctx.cancel_timer("lead")
            ctx.set_timer("silence", 0.5)
""",
        """\
        if self.leader == ctx.me and sender < ctx.me:
            return
        self.leader = sender
        ctx.cancel_timer("lead")
        ctx.set_timer("silence", 0.5)
""",
    ),
)
