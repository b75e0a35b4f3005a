"""Collects all requests of the conversation before it answers the first."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.1/base/1.py",
    ("for request in requests:", "for request in list(requests):"),
)
