"""Break requirement 3: the backup restarts while the primary has failed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.1/right/changes_on_pings_only.py",
    (
        "elif self.acked and self.healthy(view.backup, ctx):",
        "elif self.acked and view.backup and self.alive(view.backup, ctx):",
    ),
)
