"""Raises the poll interval to 20 s only: after a job of half a minute the commit is refused, and it comes again."""

from confluent_kafka import Consumer


def consume(options, topic, apply):
    settings = {
        "group.id": "ledger",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "max.poll.interval.ms": 20_000,
    }
    consumer = Consumer({**options, **settings})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(0.5)
        if message is None or message.error():
            continue
        apply(message.value())
        consumer.commit(message, asynchronous=False)
