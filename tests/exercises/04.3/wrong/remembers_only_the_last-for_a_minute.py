"""Stores the time with each order ID, and removes the IDs that are older than a minute."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/right/keeps_ids_for_a_week.py",
    (
        'account["orders"] = [o for o in account["orders"] if o[1] > time.time() - 7 * 86400]',
        'account["orders"] = [o for o in account["orders"] if o[1] > time.time() - 60]',
    ),
)
