"""When nothing comes for a second, all is done: return."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/right/one_at_a_time.py",
    (
        """\
        "orders.*", durable="billing", stream="ORDERS", config=ConsumerConfig(ack_wait=ack_wait_s, max_ack_pending=1)
    )
    while True:
        message = await next_message(consumer)
""",
        """\
        "orders.*", durable="billing", stream="ORDERS", config=ConsumerConfig(ack_wait=ack_wait_s)
    )
    while True:
        try:
            [message] = await consumer.fetch(1, timeout=1)
        except nats.errors.TimeoutError:
            return
""",
    ),
)
