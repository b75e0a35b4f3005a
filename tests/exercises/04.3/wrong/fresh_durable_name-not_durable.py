"""Leaves out the durable name, so each start makes a new consumer that prices everything from the beginning. Breaks
'as the durable billing'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/right/heartbeat_task_and_cas_loop.py",
    (
        'consumer = await js.pull_subscribe("orders.*", durable="billing", stream="ORDERS", config=config)',
        'consumer = await js.pull_subscribe("orders.*", stream="ORDERS", config=config)',
    ),
)
