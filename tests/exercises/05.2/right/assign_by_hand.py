"""Joins no group: takes the partition itself from the committed offset on, and commits offset + 1 by hand."""

from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition


def consume(options, topic, apply):
    consumer = Consumer(
        {**options, "group.id": f"ledger-{topic}", "enable.auto.commit": False, "auto.offset.reset": "earliest"}
    )
    [place] = consumer.committed([TopicPartition(topic, 0)], timeout=60)
    consumer.assign([TopicPartition(topic, 0, place.offset if place.offset >= 0 else OFFSET_BEGINNING)])
    while True:
        message = consumer.poll(1)
        if message is not None and message.error() is None:
            apply(message.value())
            consumer.commit(offsets=[TopicPartition(topic, 0, message.offset() + 1)], asynchronous=False)
