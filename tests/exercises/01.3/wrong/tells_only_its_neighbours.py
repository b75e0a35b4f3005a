"""The node that takes a value tells its neighbours, and they keep it to themselves."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/base/1.py",
    ("if peer != sender:", "if sender not in self.owed:"),
)
