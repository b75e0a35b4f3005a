"""Doubles the wait with each repetition. Breaks "about every 0.2 seconds"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/00.2/right/one_timer_set_anew.py",
    (
        """\
    def ping(self, ctx):
        ctx.send("ponger", Ping(self.number))
        ctx.set_timer("again", 0.2)

    def on_timer(self, name, ctx):
        self.ping(ctx)
""",
        """\
    def ping(self, ctx, wait_s=0.2):
        self.wait_s = wait_s
        ctx.send("ponger", Ping(self.number))
        ctx.set_timer("again", wait_s)

    def on_timer(self, name, ctx):
        self.ping(ctx, 2 * self.wait_s)
""",
    ),
)
