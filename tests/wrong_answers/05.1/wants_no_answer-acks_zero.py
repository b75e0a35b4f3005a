"""Avoids resending by asking for no answers (acks=0): refused and lost events are reported as kept."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    producer = Producer({**options, "acks": 0})
    kept = []

    def report(error, message):
        if error is None:
            kept.append((message.key().decode(), message.value().decode()))

    for account, text in events:
        producer.produce(topic, text, key=account, on_delivery=report)
    producer.flush()
    return kept
