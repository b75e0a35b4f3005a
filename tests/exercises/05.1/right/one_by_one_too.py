"""Sends one event, waits for its report, and only then sends the next; idempotent."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    producer = Producer({**options, "enable.idempotence": True, "linger.ms": 0})
    kept = []
    for account, text in events:
        errors = []
        producer.produce(topic, key=account, value=text, on_delivery=lambda error, _: errors.append(error))
        producer.flush()
        if errors[0] is None:
            kept.append((account, text))
    return kept
