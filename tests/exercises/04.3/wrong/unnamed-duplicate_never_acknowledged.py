"""Skips an order that is already booked without acknowledging it, so it comes back for ever. Breaks 'take each
order ... acknowledge'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/right/heartbeat_task_and_cas_loop.py",
    (
        """\
        order = json.loads(message.data)
""",
        """\
        order = json.loads(message.data)
        if order["id"] in json.loads((await accounts.get(order["account"])).value)["orders"]:
            continue
""",
    ),
)
