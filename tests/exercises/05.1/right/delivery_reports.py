"""An idempotent producer with the account as key; returns what the reports confirm."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    producer = Producer({**options, "acks": "all", "enable.idempotence": True})
    kept = []

    def report(error, message):
        if error is None:
            kept.append((message.key().decode(), message.value().decode()))

    for account, text in events:
        producer.produce(topic, text, key=account, on_delivery=report)
    producer.flush()
    return kept
