"""Recognises repeats by the message's number in the stream, but a second copy has a new number. Breaks 'every order
is added once ... when the shop sends it twice, now or later'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/right/heartbeat_task_and_cas_loop.py",
    (
        "async def book(accounts, order, amount):",
        "async def book(accounts, order, amount, number):",
    ),
    (
        """\
        if order["id"] in account["orders"]:
            return
        account["total"] += amount
        account["orders"].append(order["id"])
""",
        """\
        if number in account["orders"]:
            return
        account["total"] += amount
        account["orders"].append(number)
""",
    ),
    (
        "await book(accounts, order, amount)",
        "await book(accounts, order, amount, message.metadata.sequence.stream)",
    ),
)
