"""Takes every snapshot that comes."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.4/base/1.py",
    ("if message.last_included_index > self.last_applied:", "if message.last_included_index:"),
)
