"""Break requirement 6: a restarted server receives an old view, and confirms a get of its
deposed primary.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/right/periodic_checkpoints.py",
    (
        "if message.view == self.view.number and self.holds(self.view.backup, ctx):",
        "if message.view == self.view.number and self.view.backup == ctx.me:",
    ),
)
