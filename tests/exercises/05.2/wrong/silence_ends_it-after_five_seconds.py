"""Ends when no job has come for five seconds."""

from confluent_kafka import Consumer, KafkaException


def consume(options, topic, apply):
    consumer = Consumer(
        {
            **options,
            "group.id": "ledger",
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
            "max.poll.interval.ms": 600_000,
        }
    )
    consumer.subscribe([topic])
    while (message := consumer.poll(5)) is not None or not consumer.assignment():
        if message is None or message.error():
            continue
        apply(message.value())
        try:
            consumer.commit(message, asynchronous=False)
        except KafkaException as error:
            print(error)
    consumer.close()
