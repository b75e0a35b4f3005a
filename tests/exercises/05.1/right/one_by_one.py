"""Waits for the report of each event before it sends the next one: slower, and trivially in order."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    producer = Producer({**options, "enable.idempotence": True, "linger.ms": 0})
    errors, kept = [], []
    for account, text in events:
        errors.clear()
        producer.produce(
            topic, key=account.encode(), value=text.encode(), on_delivery=lambda error, _: errors.append(error)
        )
        producer.flush()  # until this one has its report
        if errors[0] is None:
            kept.append((account, text))
    return kept
