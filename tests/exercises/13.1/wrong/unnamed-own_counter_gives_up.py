"""Counts its attempts in Redis, and allows only two."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.1/right/counts_in_the_store.py",
    (
        'if store.hincrby("tries", invoice, 1) > 5:',
        'if store.hincrby("tries", invoice, 1) > 2:',
    ),
)
