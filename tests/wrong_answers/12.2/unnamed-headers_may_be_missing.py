"""every message has headers"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/12.2/2.py",
    ("headers = dict(properties.headers or {})", "headers = dict(properties.headers)"),
)
