"""The vector is merged before the delivery test.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.2/right/delayed_scan.py",
    ("async def on_post(self, message, sender, ctx):", "def on_post(self, message, sender, ctx):"),
    (
        """\
        await ctx.sleep(0.03)
""",
        """\
        for node, count in message.clock.items():
            if node != message.origin:
                self.delivered[node] = max(self.delivered[node], count)
""",
    ),
)
