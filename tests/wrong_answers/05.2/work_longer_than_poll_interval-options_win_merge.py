"""Merges the given options over its own, so the six seconds stay: the commit of a long job is refused each time."""

from confluent_kafka import Consumer


def consume(options, topic, apply):
    settings = {
        "group.id": "ledger",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "max.poll.interval.ms": 120_000,
    }
    consumer = Consumer({**settings, **options})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(0.5)
        if message is None or message.error():
            continue
        apply(message.value())
        consumer.commit(message, asynchronous=False)
