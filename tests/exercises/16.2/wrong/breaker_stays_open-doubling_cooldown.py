"""The cooldown doubles after each failed probe, without a cap or a reset.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/right/bucket_and_counter.py",
    (
        """\
        self.open_until = None
        self.probing = False
""",
        """\
        self.open_until = None
        self.probing = False
        self.cooldown = 0.25
""",
    ),
    (
        """\
                self.open_until = ctx.now() + 1
""",
        """\
                self.open_until = ctx.now() + self.cooldown
                self.cooldown *= 2
""",
    ),
)
