"""A late result of an earlier step is taken for the current step's.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/right/state_machine.py",
    ("if step == message.step:", "if step in NEXT:"),
)
