"""Calls flush(10), and omits the events that the broker confirms later."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.1/right/delivery_reports.py",
    ("flush()", "flush(10)"),
)
