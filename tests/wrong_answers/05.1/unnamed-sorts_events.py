"""Sorts the pairs to bring each account's together, which also sorts its texts: their order is lost."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    producer = Producer({**options, "acks": "all", "enable.idempotence": True})
    kept = []

    def report(error, message):
        if error is None:
            kept.append((message.key().decode(), message.value().decode()))

    for account, text in sorted(events):
        producer.produce(topic, text, key=account, on_delivery=report)
    producer.flush()
    return kept
