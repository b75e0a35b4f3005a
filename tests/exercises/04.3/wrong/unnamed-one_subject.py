"""Listens to orders.new only, and not to the other subjects of the stream."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/base/1.py",
    (
        '"orders.*", durable="billing", stream="ORDERS", config=ConsumerConfig(ack_wait=ack_wait_s)',
        '"orders.new", durable="billing", stream="ORDERS", config=ConsumerConfig(ack_wait=ack_wait_s)',
    ),
)
