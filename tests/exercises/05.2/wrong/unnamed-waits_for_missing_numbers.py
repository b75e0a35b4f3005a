"""Takes a gap in the offsets for lost messages, and goes back to fetch them, for ever."""

from confluent_kafka import Consumer, KafkaException, TopicPartition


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
    expected = None
    while True:
        message = consumer.poll(1)
        if message is None or message.error():
            continue
        if expected is not None and message.offset() > expected:
            consumer.seek(TopicPartition(topic, message.partition(), expected))
            continue
        apply(message.value())
        expected = message.offset() + 1
        try:
            consumer.commit(message, asynchronous=False)
        except KafkaException as error:
            print(error)
