"""The node merges before it rejects.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.1/wrong/unnamed-fractional_millis.py",
    (
        """\
        physical = ctx.now() * 1000
""",
        """\
        physical = int(ctx.now() * 1000)
        self.last = max(self.last, message.after)
""",
    ),
)
