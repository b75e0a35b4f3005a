"""Writes the total and then the order id in two updates, so a kill in between adds the order twice. Breaks 'every
order is added once, wherever a SIGKILL falls'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/right/heartbeat_task_and_cas_loop.py",
    (
        """\
        account["orders"].append(order["id"])
        try:
            await accounts.update(order["account"], json.dumps(account).encode(), last=entry.revision)
""",
        """\
        try:
            revision = await accounts.update(order["account"], json.dumps(account).encode(), last=entry.revision)
            account["orders"].append(order["id"])
            await accounts.update(order["account"], json.dumps(account).encode(), last=revision)
""",
    ),
)
