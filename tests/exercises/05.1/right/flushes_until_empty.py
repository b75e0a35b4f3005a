"""Repeats a flush with a timeout until no event is outstanding."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.1/right/delivery_reports.py",
    ("producer.flush()", "while producer.flush(timeout=5):\n        pass"),
)
