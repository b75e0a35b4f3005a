"""Calls only that repeated which came exactly twice: three times is missed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.3/right/newest_per_key.py",
    (
        "repeated = [message for message, count in counts.items() if count > 1]",
        "repeated = [message for message, count in counts.items() if count == 2]",
    ),
)
