"""Acknowledges after pricing but before the account is written, so a kill in between loses the order. Breaks 'every
order is added once, wherever a SIGKILL falls'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/right/heartbeat_task_and_cas_loop.py",
    (
        """\
            amount = await price(order)
""",
        """\
            amount = await price(order)
            await message.ack()
""",
    ),
    (
        """\
            heartbeat.cancel()
        await message.ack()
""",
        """\
            heartbeat.cancel()
""",
    ),
)
