"""every message has headers"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.2/base/2.py",
    ("headers = dict(properties.headers or {})", "headers = dict(properties.headers)"),
)
