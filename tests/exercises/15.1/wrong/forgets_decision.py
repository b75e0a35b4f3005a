"""The decision log is not loaded after a restart."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/base/1.py",
    ('self.decisions = ctx.load("decisions", {})', "self.decisions = {}"),
)
