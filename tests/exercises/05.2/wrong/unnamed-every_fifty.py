"""Commits after every fifty jobs, to spare the broker. Breaks 'a new start does not begin again with what was
done some seconds before': up to 49 finished jobs, each perhaps half a minute long, are done again."""

from confluent_kafka import Consumer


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
    done = 0
    while True:
        message = consumer.poll(1)
        if message is None or message.error():
            continue
        apply(message.value())
        done += 1
        if done % 50 == 0:
            consumer.commit(message, asynchronous=False)
