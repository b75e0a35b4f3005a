"""Leaves auto.offset.reset at latest: the jobs that were there before are left out."""

from confluent_kafka import Consumer


def consume(options, topic, apply):
    settings = {"group.id": "ledger", "enable.auto.commit": False, "max.poll.interval.ms": 120_000}
    consumer = Consumer({**options, **settings})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(0.5)
        if message is None or message.error():
            continue
        apply(message.value())
        consumer.commit(message, asynchronous=False)
