"""Sets the offset to the beginning when it gets its partition, for "those that were there before". Breaks "a new start
does not begin again with what was done before"."""

from confluent_kafka import OFFSET_BEGINNING, Consumer


def consume(options, topic, apply):
    def from_the_beginning(consumer, partitions):
        for partition in partitions:
            partition.offset = OFFSET_BEGINNING
        consumer.assign(partitions)

    consumer = Consumer({**options, "group.id": "ledger", "enable.auto.commit": False, "max.poll.interval.ms": 600_000})
    consumer.subscribe([topic], on_assign=from_the_beginning)
    while True:
        message = consumer.poll(1)
        if message is None or message.error():
            continue
        apply(message.value())
        consumer.commit(message, asynchronous=False)
