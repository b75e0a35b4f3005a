"""A read in the future promises nothing.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/right/promises_to_readers.py",
    (
        """\
    async def on_read_at(self, message, sender, ctx):
        self.floor = max(self.floor, message.timestamp)
""",
        """\
    async def on_read_at(self, message, sender, ctx):
""",
    ),
)
