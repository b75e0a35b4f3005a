"""Commits a job when the next one comes: after a pause the last one is done again."""

from confluent_kafka import Consumer


def consume(options, topic, apply):
    settings = {"group.id": "ledger", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = Consumer({**options, **settings, "max.poll.interval.ms": 300_000})
    consumer.subscribe([topic])
    done = None
    while True:
        message = consumer.poll(1)
        if message is None or message.error():
            continue
        if done is not None:
            consumer.commit(done, asynchronous=False)
        apply(message.value())
        done = message
