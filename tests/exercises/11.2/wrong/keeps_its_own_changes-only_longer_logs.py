"""Breaks “then all connected nodes have the same changes”: a node takes over the new log only if that is longer
than its own, and keeps changes that nobody else has."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/3.py",
    (
        """\
            self.log = message.log
""",
        """\
            if len(message.log) > len(self.log):
                self.log = message.log
""",
    ),
)
