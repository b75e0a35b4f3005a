"""Break requirement 5: a late acknowledgement of an earlier transfer counts for a lost one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/base/1.py",
    (
        "if not self.holds(self.view.primary, ctx) or message.view != self.view.number:",
        "if not self.holds(self.view.primary, ctx):",
    ),
)
