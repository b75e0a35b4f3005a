"""Remembers booked ids in a set in memory, which a kill wipes out. Breaks 'every order is added once, wherever a
SIGKILL falls'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/right/heartbeat_task_and_cas_loop.py",
    (
        """\
        if order["id"] in account["orders"]:
            return
""",
        "",
    ),
    (
        """\
    consumer = await js.pull_subscribe("orders.*", durable="billing", stream="ORDERS", config=config)
""",
        """\
    consumer = await js.pull_subscribe("orders.*", durable="billing", stream="ORDERS", config=config)
    seen = set()
""",
    ),
    (
        """\
            await book(accounts, order, amount)
""",
        """\
            if order["id"] not in seen:
                await book(accounts, order, amount)
                seen.add(order["id"])
""",
    ),
)
