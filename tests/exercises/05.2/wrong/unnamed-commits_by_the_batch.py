"""Fetches several jobs at once, and commits when all of them are done, which may take minutes."""

from confluent_kafka import Consumer


def consume(options, topic, apply):
    settings = {"group.id": "g", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = Consumer({**options, **settings, "max.poll.interval.ms": 10 * 60 * 1000})
    consumer.subscribe([topic])
    while True:
        jobs = consumer.consume(5, timeout=0.5)
        for job in jobs:
            apply(job.value())
        if jobs:
            consumer.commit(message=jobs[-1], asynchronous=False)
