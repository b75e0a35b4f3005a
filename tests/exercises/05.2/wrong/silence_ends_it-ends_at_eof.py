"""Returns at the end of the log, like the lesson's read(): jobs that come later are never applied."""

from confluent_kafka import Consumer


def consume(options, topic, apply):
    settings = {
        "group.id": "ledger",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "max.poll.interval.ms": 120_000,
        "enable.partition.eof": True,
    }
    consumer = Consumer({**options, **settings})
    consumer.subscribe([topic])
    while (message := consumer.poll(60)) is not None and not message.error():
        apply(message.value())
        consumer.commit(message, asynchronous=False)
    consumer.close()
