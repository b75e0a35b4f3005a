"""Takes a second without a job for the end."""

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
    started = False
    while True:
        message = consumer.poll(1 if started else 10)
        if message is None:
            break
        started = True
        apply(message.value())
        consumer.commit(message, asynchronous=False)
