"""Break requirement 4: the restarted primary acknowledges the view of its earlier incarnation."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.1/right/changes_on_pings_only.py",
    (
        "if sender == self.view.primary and message.incarnation == self.view.incarnations[sender]:",
        "if sender == self.view.primary:",
    ),
)
