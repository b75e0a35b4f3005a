"""Does not wait for the answer to its commits: the next one says it, too."""

from confluent_kafka import Consumer


def consume(options, topic, apply):
    consumer = Consumer(
        dict(
            options,
            **{
                "group.id": "l",
                "auto.offset.reset": "earliest",
                "enable.auto.commit": "false",
                "max.poll.interval.ms": "60000",
            },
        )
    )
    consumer.subscribe([topic])
    while True:
        message = consumer.poll()
        if message.error():
            continue
        apply(message.value())
        consumer.commit(message)
