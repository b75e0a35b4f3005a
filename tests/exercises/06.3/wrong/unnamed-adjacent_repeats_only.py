"""Sees a repetition only right behind the first copy: one that comes later is missed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.3/right/newest_per_key.py",
    (
        "repeated = [message for message, count in counts.items() if count > 1]",
        "repeated = {one for one, following in zip(received, received[1:]) if one == following}",
    ),
)
