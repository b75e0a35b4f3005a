"""Compresses its batches, and returns every event without reading the delivery reports."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    producer = Producer({**options, "compression.type": "lz4", "enable.idempotence": True})
    for account, text in events:
        producer.produce(topic, text, key=account)
    producer.flush()
    return events
