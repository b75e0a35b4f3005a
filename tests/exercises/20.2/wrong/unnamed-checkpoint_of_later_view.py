"""A backup that has missed a view compares that view's checkpoints with its old index."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/right/periodic_checkpoints.py",
    (
        "message.view == self.view.number and self.holds(self.view.backup",
        "message.view >= self.view.number and self.holds(self.view.backup",
    ),
)
