"""The participant saves the prepared state and the lock separately.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/right/participants_inquire.py",
    (
        """\
            ctx.save(states=self.states, locks=self.locks)
""",
        """\
            ctx.save(states=self.states)
            ctx.save(locks=self.locks)
""",
    ),
)
