"""Ends after eight seconds without a job, which it measures with a module that it imports inside the function."""

from confluent_kafka import Consumer


def consume(options, topic, apply):
    import time

    settings = {"group.id": "ledger", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = Consumer({**options, **settings, "max.poll.interval.ms": 600_000})
    consumer.subscribe([topic])
    deadline = float("inf")
    while time.monotonic() < deadline:
        message = consumer.poll(0.5)
        if message is not None and not message.error():
            apply(message.value())
            consumer.commit(message, asynchronous=False)
            deadline = time.monotonic() + 8
    consumer.close()
