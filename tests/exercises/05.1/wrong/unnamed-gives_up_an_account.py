"""Compresses its batches, and sends no further events of an account once the broker has rejected one."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    stored = []
    rejected = set()

    def on_delivery(error, message):
        if error is None:
            stored.append((message.key().decode(), message.value().decode()))
        else:
            rejected.add(message.key().decode())

    producer = Producer({**options, "enable.idempotence": True, "compression.type": "zstd"})
    for account, text in events:
        if account not in rejected:
            producer.produce(topic, key=account, value=text, on_delivery=on_delivery)
            producer.flush()
    return stored
