"""A probe that gets NOT_FOUND leaves the breaker half-open with its probe taken forever.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/right/bucket_and_counter.py",
    (
        """\
            response = await self.query(message.item, ctx)
""",
        """\
            response = await self.query(message.item, ctx)
            if isinstance(response, Error):
                ctx.reply(message, response)
                return
""",
    ),
)
