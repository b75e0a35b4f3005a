"""A server adopts the view in any response, even if a newer one has overtaken it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/right/drops_while_busy.py",
    ("view.number > self.view.number", "view.number != self.view.number"),
)
