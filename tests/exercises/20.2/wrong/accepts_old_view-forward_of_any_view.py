"""Break requirement 7: a late Forward of an earlier view takes the index of a new command."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/base/1.py",
    (
        "if self.holds(self.view.backup, ctx) and message.view == self.view.number:",
        "if self.holds(self.view.backup, ctx):",
    ),
)
