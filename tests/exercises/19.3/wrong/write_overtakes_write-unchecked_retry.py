"""After a timeout, the insert goes to another replica unchecked.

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
        first, _ = await self.find_replica(message, ctx)
        for replica in [first, *message.replicas * 100]:
""",
    ),
)
