"""The node sleeps until its clock has caught up.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.1/base/1.py",
    (
        "def on_stamp(self, message, sender, ctx):",
        "async def on_stamp(self, message, sender, ctx):",
    ),
    (
        """\
        ctx.reply(message, Stamped(self.last))
""",
        """\
        issued = self.last
        await ctx.sleep((issued[0] - physical) / 1000)
        ctx.reply(message, Stamped(issued))
""",
    ),
)
