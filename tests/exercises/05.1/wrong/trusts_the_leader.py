"""The leader's word is enough for it."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    kept = []

    def report(error, message):
        if not error:
            kept.append((message.key().decode(), message.value().decode()))

    producer = Producer({**options, "acks": 1})
    for account, text in events:
        producer.produce(topic, text, key=account, on_delivery=report)
    producer.flush()
    return kept
