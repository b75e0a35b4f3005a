import contextlib

from confluent_kafka import KafkaException, Producer


def send_events(options, topic, events):
    """Send each (account, text) pair to `topic`, and return the pairs that Kafka has stored."""
    stored = []

    def on_delivery(error, message):
        if error is None:
            stored.append((message.key().decode(), message.value().decode()))

    producer = Producer({**options, "acks": "all", "enable.idempotence": True})
    for account, text in events:
        with contextlib.suppress(KafkaException):
            producer.produce(topic, key=account, value=text, on_delivery=on_delivery)
        producer.poll(0)  # Run the callbacks of messages that have already completed.
    producer.flush()
    return stored
