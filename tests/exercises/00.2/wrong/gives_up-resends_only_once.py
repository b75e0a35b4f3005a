"""The timer is not set again when it fires. Breaks "again about every 0.2 seconds until its pong has come"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/00.2/right/one_timer_set_anew.py",
    (
        """\
    def on_timer(self, name, ctx):
        self.ping(ctx)
""",
        """\
    def on_timer(self, name, ctx):
        ctx.send("ponger", Ping(self.number))
""",
    ),
)
