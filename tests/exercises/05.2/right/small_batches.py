"""Fetches up to five jobs at once, with time for five slow ones, and commits each without waiting."""

from confluent_kafka import Consumer


def consume(options, topic, apply):
    settings = {
        "group.id": "ledger",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "max.poll.interval.ms": 600_000,
    }
    consumer = Consumer({**options, **settings})
    consumer.subscribe([topic])
    while True:
        for message in consumer.consume(5, timeout=0.2):
            if message.error() is None:
                apply(message.value())
                consumer.commit(message=message, asynchronous=True)
