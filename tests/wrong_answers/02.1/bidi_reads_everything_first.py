"""Collects all requests of the conversation before it answers the first."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/02.1/1.py",
    ("for request in requests:", "for request in list(requests):"),
)
