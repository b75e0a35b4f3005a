"""Compresses its batches with zstd."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    stored = []

    def on_delivery(error, message):
        if error is None:
            stored.append((message.key().decode(), message.value().decode()))

    producer = Producer({**options, "enable.idempotence": True, "compression.type": "zstd"})
    for account, text in events:
        producer.produce(topic, key=account, value=text, on_delivery=on_delivery)
    producer.flush()
    return stored
