"""The deadline check leaves time only for a query at the normal speed.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.1/right/two_workers.py",
    (
        "if request.deadline - ctx.now() < 0.35:",
        "if request.deadline - ctx.now() < 0.07:",
    ),
)
