"""Old posts are deliverable too.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.2/right/delayed_scan.py",
    (
        """\
    async def on_post(self, message, sender, ctx):
        number = message.clock[message.origin]
        if number > self.delivered[message.origin]:
            self.queue[message.origin, number] = message
        await ctx.sleep(0.03)
""",
        """\
    def on_post(self, message, sender, ctx):
        number = message.clock[message.origin]
        if number > 0:
            self.queue[message.origin, number] = message
""",
    ),
    ("is_next = number == self.delivered[origin] + 1", "is_next = number <= self.delivered[origin] + 1"),
)
