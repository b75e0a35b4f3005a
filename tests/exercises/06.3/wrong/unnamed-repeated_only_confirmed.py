"""Looks for repetitions among confirmed messages only: an unconfirmed one that came twice is missed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.3/right/newest_per_key.py",
    (
        "repeated = [message for message, count in counts.items() if count > 1]",
        "repeated = [message for _, message, confirmed in sent if confirmed and counts[message] > 1]",
    ),
)
