"""The stock is not released after a refund."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/15.3/1.py",
    ('"refund": "release",', '"refund": "canceled",'),
)
