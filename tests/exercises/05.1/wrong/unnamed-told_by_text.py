"""Breaks "what you return is true": remembers the texts that were kept, not the pairs; when "opened" of one
account was refused and that of another kept, both are returned."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    producer = Producer({**options, "enable.idempotence": True})
    kept = set()

    def report(error, message):
        if error is None:
            kept.add(message.value().decode())

    for account, text in events:
        producer.produce(topic, text, key=account, on_delivery=report)
    producer.flush()
    return [(account, text) for account, text in events if text in kept]
