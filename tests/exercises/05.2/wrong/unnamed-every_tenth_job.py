"""Commits each tenth job only: the last few stay uncommitted for any time, and a new start repeats them."""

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
    done = 0
    while True:
        message = consumer.poll(0.5)
        if message is None or message.error():
            continue
        apply(message.value())
        done += 1
        if done % 10 == 0:
            consumer.commit(message, asynchronous=False)
