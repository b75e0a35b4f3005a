"""Commits the job's own offset, not the next: a new start does the last job again, however long ago it was done."""

from confluent_kafka import Consumer, TopicPartition


def consume(options, topic, apply):
    settings = {
        "group.id": "ledger",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "max.poll.interval.ms": 120_000,
    }
    consumer = Consumer({**options, **settings})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(0.5)
        if message is None or message.error():
            continue
        apply(message.value())
        consumer.commit(offsets=[TopicPartition(topic, 0, message.offset())], asynchronous=False)
