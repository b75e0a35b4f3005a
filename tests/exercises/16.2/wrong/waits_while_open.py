"""Wait before rejecting a request while the breaker is open."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/base/1.py",
    (
        """\
            if not self.breaker.allow(ctx.now()):
""",
        """\
            if not self.breaker.allow(ctx.now()):
                await ctx.sleep(0.3)
""",
    ),
)
