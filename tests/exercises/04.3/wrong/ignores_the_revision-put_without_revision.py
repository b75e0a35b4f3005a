"""Writes with put(), so the late write of a killed run overwrites newer bookings. Breaks 'every order is added
once, wherever a SIGKILL falls'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/right/heartbeat_task_and_cas_loop.py",
    ("from nats.js.errors import KeyWrongLastSequenceError\n", ""),
    (
        """\
    while True:
        entry = await accounts.get(order["account"])
        account = json.loads(entry.value)
        if order["id"] in account["orders"]:
            return
        account["total"] += amount
        account["orders"].append(order["id"])
        try:
            await accounts.update(order["account"], json.dumps(account).encode(), last=entry.revision)
            return
        except KeyWrongLastSequenceError:
            continue
""",
        """\
    account = json.loads((await accounts.get(order["account"])).value)
    if order["id"] not in account["orders"]:
        account["total"] += amount
        account["orders"].append(order["id"])
        await accounts.put(order["account"], json.dumps(account).encode())
""",
    ),
)
