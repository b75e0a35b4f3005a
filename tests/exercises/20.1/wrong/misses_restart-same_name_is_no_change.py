"""Break requirement 7: the backup restarts and is the only spare, and the view stays."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.1/right/changes_on_pings_only.py",
    ("if spare or view.backup:", "if spare != view.backup:"),
)
