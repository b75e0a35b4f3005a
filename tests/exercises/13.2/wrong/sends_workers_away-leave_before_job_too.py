"""Takes having no open task for being done: workers that ask before the job comes are sent away."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/base/1.py",
    ("if self.finished:", "if not self.open:"),
)
