"""Break requirement 6: the backup fails when there is no spare."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.1/right/changes_on_pings_only.py",
    ("if spare or view.backup:", "if spare:"),
)
