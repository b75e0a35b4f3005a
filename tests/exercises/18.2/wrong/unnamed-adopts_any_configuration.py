"""A group adopts whichever configuration its agent submitted last, even in a late duplicate."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/18.2/right/without_migration.py",
    ('config["number"] > self.config["number"]', 'config["number"] != self.config["number"]'),
)
