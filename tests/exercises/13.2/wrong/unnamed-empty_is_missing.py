"""Takes an empty result for no result: if one of the three parts has no word, its reduce is repeated for ever."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/base/1.py",
    ("if message.id in self.open:", "if message.id in self.open and message.data:"),
)
