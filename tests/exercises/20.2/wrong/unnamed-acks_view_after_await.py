"""Acknowledges the view that is current after the await.

Model-written.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/right/ships_whole_state.py",
    ("max(self.acked, view.number)", "max(self.acked, self.view.number)"),
)
