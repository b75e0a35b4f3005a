"""Hands jobs to a thread so as to poll in time, and commits at once: a kill loses all that waits for the thread."""

from concurrent.futures import ThreadPoolExecutor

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
    pool = ThreadPoolExecutor(1)
    while True:
        message = consumer.poll(0.5)
        if message is None or message.error():
            continue
        pool.submit(apply, message.value())
        consumer.commit(message, asynchronous=False)
