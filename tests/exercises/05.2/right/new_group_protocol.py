"""Adds the new group protocol to the given options."""

from confluent_kafka import Consumer


def consume(options, topic, apply):
    """Call `apply` with the value of every message in `topic`, at least once. Never return."""
    consumer = Consumer(
        {
            **options,
            "group.protocol": "consumer",
            "group.id": "ledger",
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
            "max.poll.interval.ms": 300_000,
        }
    )
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(timeout=1)
        if message is None or message.error():
            continue
        apply(message.value())
        consumer.commit(message, asynchronous=False)
