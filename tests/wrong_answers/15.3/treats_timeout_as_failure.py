"""A charge that timed out is not refunded."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/15.3/1.py",
    (
        'AFTER_FAILURE = {"reserve": "release", "charge": "refund", "ship": "refund"}',
        'AFTER_FAILURE = {"reserve": "release", "charge": "release", "ship": "refund"}',
    ),
)
