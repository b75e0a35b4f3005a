"""Records the code's name in place of the code."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/base/2.py",
    ("self.record(method, code)", "self.record(method, code.name)"),
)
