"""Break requirement 6: a replica catches up early in a pause of four seconds."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/base/2.py",
    (
        """\
    async def find(self, request, ctx):
""",
        """\
    async def find(self, request, ctx):
        delay_s = 0.05
""",
    ),
    (
        """\
            await ctx.sleep(0.2)
""",
        """\
            await ctx.sleep(delay_s)
            delay_s = min(2 * delay_s, 4)
""",
    ),
)
