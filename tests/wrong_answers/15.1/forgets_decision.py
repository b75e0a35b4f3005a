"""The decision log is not loaded after a restart."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/15.1/1.py",
    ('self.decisions = ctx.load("decisions", {})', "self.decisions = {}"),
)
