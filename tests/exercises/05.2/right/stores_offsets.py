"""Says of each job that it is done, and lets the client commit that now and then: every 5 s, unless it is told."""

from confluent_kafka import Consumer


def consume(options, topic, apply):
    consumer = Consumer(
        {
            "bootstrap.servers": options["bootstrap.servers"],
            "group.id": "workers",
            "auto.offset.reset": "earliest",
            "enable.auto.offset.store": False,
        }
    )
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(0.2)
        if message is not None and not message.error():
            apply(message.value().decode())
            consumer.store_offsets(message)
