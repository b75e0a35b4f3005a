"""Gives the poll interval ten seconds, and a job may take thirty."""

from confluent_kafka import Consumer


def consume(options, topic, apply):
    settings = {"group.id": "ledger", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = Consumer({**options, **settings, "max.poll.interval.ms": 10_000})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(1)
        if message is None or message.error():
            continue
        apply(message.value())
        consumer.commit(message, asynchronous=False)
