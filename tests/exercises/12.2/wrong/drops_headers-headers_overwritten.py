"""Replaces the message's headers with its counter. Breaks 'Keep its body, headers and properties'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.2/right/queue_for_each_delay.py",
    (
        'properties.headers = {**headers, "x-failures-so-far": failures + 1}',
        'properties.headers = {"x-failures-so-far": failures + 1}',
    ),
)
