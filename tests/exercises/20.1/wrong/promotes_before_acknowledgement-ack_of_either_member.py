"""Break requirement 4: the backup acknowledges, and the primary crashes."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.1/right/changes_on_pings_only.py",
    (
        "if sender == self.view.primary and message.incarnation == self.view.incarnations[sender]:",
        "if sender in self.view.incarnations and message.incarnation == self.view.incarnations[sender]:",
    ),
)
