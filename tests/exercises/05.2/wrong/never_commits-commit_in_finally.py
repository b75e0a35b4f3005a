"""Commits only on its way out, which a SIGKILL never lets it reach: each start begins from the first job."""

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
    try:
        while True:
            message = consumer.poll(0.5)
            if message is not None and not message.error():
                apply(message.value())
    finally:
        consumer.commit(asynchronous=False)
        consumer.close()
