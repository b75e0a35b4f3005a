"""Break requirement 2: a duplicate acknowledgement completes a lost Forward before a failover."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/base/1.py",
    (
        """\
            return
        if message.index == self.index + 1:
""",
        """\
            return
        if self.index < 0 or (self.queue and message.index > 0):
""",
    ),
)
