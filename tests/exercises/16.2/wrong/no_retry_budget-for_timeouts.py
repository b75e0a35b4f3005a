"""Only a retry after an error response takes a token, and a retry after a timeout is free.

This answer is model-written.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/right/bucket_and_counter.py",
    (
        """\
        self.tokens = min(10.0, self.tokens + 0.1)
""",
        """\
        self.tokens = min(10.0, self.tokens + 0.1)
        timed_out = False
""",
    ),
    ("if attempt > 0:", "if attempt > 0 and not timed_out:"),
    (
        """\
            response = await self.query(message.item, ctx)
""",
        """\
            sent = ctx.now()
            response = await self.query(message.item, ctx)
            timed_out = ctx.now() - sent > 0.15
""",
    ),
)
