"""Returns when the client has taken the events."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    kept = []

    def report(error, message):
        if not error:
            kept.append((message.key().decode(), message.value().decode()))

    producer = Producer({**options, "enable.idempotence": True})
    for account, text in events:
        producer.produce(topic, text, key=account, on_delivery=report)
        producer.poll(0)
    return kept
