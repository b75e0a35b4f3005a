"""Takes every snapshot that comes."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/10.4/1.py",
    ("if message.count > self.applied:", "if message.count:"),
)
