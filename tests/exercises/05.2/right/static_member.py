"""A static member: who starts again under the same name gets its partition at once."""

from confluent_kafka import Consumer


def consume(options, topic, apply):
    settings = {"group.id": "ledger", "group.instance.id": "ledger-1", "auto.offset.reset": "earliest"}
    consumer = Consumer({**options, **settings, "enable.auto.commit": False, "max.poll.interval.ms": 120_000})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(1)
        if message is None or message.error():
            continue
        apply(message.value())
        consumer.commit(message, asynchronous=False)
