"""Looks for the id only when num_delivered is above one, but the shop's second copy is a first delivery. Breaks
'every order is added once ... when the shop sends it twice, now or later'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/right/heartbeat_task_and_cas_loop.py",
    (
        "async def book(accounts, order, amount):",
        "async def book(accounts, order, amount, again):",
    ),
    (
        'if order["id"] in account["orders"]:',
        'if again and order["id"] in account["orders"]:',
    ),
    (
        "await book(accounts, order, amount)",
        "await book(accounts, order, amount, message.metadata.num_delivered > 1)",
    ),
)
