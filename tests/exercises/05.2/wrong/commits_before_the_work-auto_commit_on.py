"""Commits after the work but leaves automatic commits on: a long job is committed in hand, and a kill loses it."""

from confluent_kafka import Consumer


def consume(options, topic, apply):
    settings = {"group.id": "ledger", "auto.offset.reset": "earliest", "max.poll.interval.ms": 120_000}
    consumer = Consumer({**options, **settings})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(0.5)
        if message is None or message.error():
            continue
        apply(message.value())
        consumer.commit(message, asynchronous=False)
