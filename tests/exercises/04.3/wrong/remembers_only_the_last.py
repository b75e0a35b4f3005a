"""A repetition follows at once, so it is enough to remember the last order."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/right/one_at_a_time.py",
    (
        '"orders.*", durable="billing", stream="ORDERS", config=ConsumerConfig(ack_wait=ack_wait_s, max_ack_pending=1)',
        '"orders.*", durable="billing", stream="ORDERS", config=ConsumerConfig(ack_wait=ack_wait_s)',
    ),
    (
        'if order["id"] not in account["orders"]:',
        'if order["id"] not in account["orders"][-1:]:',
    ),
)
