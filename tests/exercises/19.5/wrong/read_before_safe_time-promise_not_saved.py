"""A restart forgets the promise.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/right/promises_to_readers.py",
    (
        """\
        self.floor = max(self.floor, message.timestamp)
        ctx.save(floor=self.floor)
""",
        """\
        self.floor = max(self.floor, message.timestamp)
""",
    ),
)
