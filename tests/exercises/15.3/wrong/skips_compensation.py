"""The stock is not released after a refund."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/base/1.py",
    ('"refund": "release",', '"refund": "canceled",'),
)
