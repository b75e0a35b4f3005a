"""A generator hands out one job at a time, and commits the consumer's position when asked for the next."""

from confluent_kafka import Consumer, KafkaException


def jobs(consumer):
    while True:
        message = consumer.poll(1)
        if message is None or message.error():
            continue
        yield message.value()
        try:
            consumer.commit(asynchronous=False)
        except KafkaException as error:
            print("not committed, the next commit will cover it:", error)


def consume(options, topic, apply):
    settings = dict(options)
    settings.setdefault("group.id", "bookkeepers")
    settings.update(
        {
            "auto.offset.reset": "earliest",
            "enable.auto.commit": "false",
            "max.poll.interval.ms": 45_000,
            "session.timeout.ms": 3000,
            "heartbeat.interval.ms": 200,
        }
    )
    consumer = Consumer(settings)
    consumer.subscribe([topic])
    try:
        for job in jobs(consumer):
            apply(job)
    finally:
        consumer.close()
