"""Break requirement 2: an invalidation overtakes the first fill of a key."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/base/1.py",
    (
        """\
        self.epochs[message.key] += 1
""",
        """\
        if message.key in self.entries:
            self.epochs[message.key] += 1
""",
    ),
)
