"""Break requirement 6: the replica becomes unreachable for good between the probe and the insert."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/base/2.py",
    (
        """\
        while True:
            replica, fetched = await self.find(message, ctx)
""",
        """\
        replica, fetched = await self.find(message, ctx)
        while True:
""",
    ),
)
