"""Begins again with the first order after a break, and keeps its list: orders are returned twice."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/index_and_reconnect.py",
    ("channel = None", "channel, done = None, 0"),
)
