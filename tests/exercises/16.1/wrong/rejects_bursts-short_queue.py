"""The queue holds only six requests, which is too few for a burst.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.1/right/two_workers.py",
    (
        """\
    async def on_get_price(self, message, sender, ctx):
""",
        """\
    async def on_get_price(self, message, sender, ctx):
        if len(self.queue) >= 6:
            ctx.reply(message, Error(UNAVAILABLE, "overloaded"))
            return
""",
    ),
)
