"""Payments wait for the snapshot.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.4/base/1.py",
    (
        """\
    def on_pay(self, message, sender, ctx):
""",
        """\
    async def on_pay(self, message, sender, ctx):
        while self.recording:
            await ctx.sleep(0.01)
""",
    ),
)
