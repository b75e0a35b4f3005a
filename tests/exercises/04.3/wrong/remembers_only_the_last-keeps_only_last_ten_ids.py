"""Trims the list to the last ten ids, so a copy that comes later is added again. Breaks 'every order is added once
... when the shop sends it twice, now or later'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/right/heartbeat_task_and_cas_loop.py",
    (
        'account["orders"].append(order["id"])',
        'account["orders"] = (account["orders"] + [order["id"]])[-10:]',
    ),
)
