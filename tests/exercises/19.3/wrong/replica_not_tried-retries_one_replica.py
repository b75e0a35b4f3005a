"""An insert is retried only at the same replica.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/base/1.py",
    (
        """\
        while True:
            replica, _ = await self.find_replica(message, ctx)
""",
        """\
        replica, _ = await self.find_replica(message, ctx)
        while True:
""",
    ),
)
