"""Does four jobs at a time, and commits each when it is done, also when an earlier one is not."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from confluent_kafka import Consumer, KafkaException


def consume(options, topic, apply):
    consumer = Consumer(
        {
            **options,
            "group.id": "ledger",
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
            "max.poll.interval.ms": 300_000,
        }
    )
    consumer.subscribe([topic])

    def work(message):
        apply(message.value())
        with suppress(KafkaException):
            consumer.commit(message, asynchronous=False)

    with ThreadPoolExecutor(max_workers=4) as pool:
        while True:
            message = consumer.poll(1)
            if message is not None and not message.error():
                pool.submit(work, message)
