"""A reservation that timed out is not released.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/right/state_machine.py",
    (
        'self.enter(name, "release" if step == "reserve" else "refund", ctx)',
        'self.enter(name, "canceled" if step == "reserve" else "refund", ctx)',
    ),
)
