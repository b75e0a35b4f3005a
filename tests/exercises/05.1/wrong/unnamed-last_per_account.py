"""Notes the confirmed events in a dictionary by account: only the last of each is returned."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    producer = Producer({**options, "acks": "all", "enable.idempotence": True})
    kept = {}

    def report(error, message):
        if error is None:
            kept[message.key().decode()] = message.value().decode()

    for account, text in events:
        producer.produce(topic, text, key=account, on_delivery=report)
    producer.flush()
    return list(kept.items())
