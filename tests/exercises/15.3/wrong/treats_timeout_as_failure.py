"""A charge that timed out is not refunded."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/base/1.py",
    (
        'AFTER_FAILURE = {"reserve": "release", "charge": "refund", "ship": "refund"}',
        'AFTER_FAILURE = {"reserve": "release", "charge": "release", "ship": "refund"}',
    ),
)
