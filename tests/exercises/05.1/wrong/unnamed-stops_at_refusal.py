"""Gives up at the first event that is refused: the later events of all accounts are never sent."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    producer = Producer({**options, "acks": "all", "enable.idempotence": True})
    kept = []

    def report(error, message):
        if error is None:
            kept.append((message.key().decode(), message.value().decode()))

    for account, text in events:
        before = len(kept)
        producer.produce(topic, text, key=account, on_delivery=report)
        producer.flush()
        if len(kept) == before:
            break
    return kept
