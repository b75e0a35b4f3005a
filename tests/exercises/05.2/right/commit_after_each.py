"""Applies a job, then commits it and waits for the answer; allows two minutes between polls."""

from confluent_kafka import Consumer


def consume(options, topic, apply):
    settings = {
        "group.id": "ledger",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "max.poll.interval.ms": 120_000,
    }
    consumer = Consumer({**options, **settings})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(0.5)
        if message is None or message.error():
            continue
        apply(message.value())
        consumer.commit(message, asynchronous=False)
