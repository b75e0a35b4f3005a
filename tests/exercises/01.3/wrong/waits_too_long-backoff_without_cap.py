"""Doubles the wait between repetitions without a limit, so it is slow after a long partition. Breaks "when all is
well again, what is missing comes within 3 s"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/right/remembers_who_has_what.py",
    (
        """\
    def on_timer(self, name, ctx):
        self.spread(ctx)
""",
        """\
    def on_timer(self, name, ctx):
        self.spread(ctx, 2 * self.wait_s)
""",
    ),
    (
        """\
    def spread(self, ctx):
""",
        """\
    def spread(self, ctx, wait_s=0.5):
        self.wait_s = wait_s
""",
    ),
    ('ctx.set_timer("again", 0.5)', 'ctx.set_timer("again", wait_s)'),
)
