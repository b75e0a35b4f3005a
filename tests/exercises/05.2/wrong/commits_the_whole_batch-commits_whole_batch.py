"""Commits the consumer's position after each job of a batch, so the whole batch: a kill loses its rest."""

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
        for message in consumer.consume(10, timeout=0.5):
            if not message.error():
                apply(message.value())
                consumer.commit(offsets=consumer.position(consumer.assignment()), asynchronous=False)
