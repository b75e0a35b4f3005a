"""Calls flush(1.0), and returns every event that has no error report yet."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.1/right/strike_out_failures.py",
    ("while waiting:\n        producer.poll(0.1)", "producer.flush(1.0)"),
    (', "batch.num.messages": 1', ""),
)
