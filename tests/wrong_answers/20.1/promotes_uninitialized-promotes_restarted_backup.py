"""Break requirement 3: the backup restarts while the primary has failed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/20.1/changes_on_pings_only.py",
    (
        "elif self.acked and self.healthy(view.backup, ctx):",
        "elif self.acked and view.backup and self.alive(view.backup, ctx):",
    ),
)
