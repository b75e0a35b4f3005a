"""Fetches ten jobs, and commits how far it has read after each."""

from confluent_kafka import Consumer


def consume(options, topic, apply):
    settings = {
        "group.id": "workers",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "max.poll.interval.ms": 60_000,
    }
    consumer = Consumer({**options, **settings})
    consumer.subscribe([topic])
    while True:
        for message in consumer.consume(10, timeout=1):
            apply(message.value())
            consumer.commit(asynchronous=False)
