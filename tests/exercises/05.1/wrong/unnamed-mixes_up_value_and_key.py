"""Gives the account as the value, and the text as the key."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    kept = []

    def note(event):
        return lambda error, message: error or kept.append(event)

    producer = Producer({**options, "enable.idempotence": True})
    for account, text in events:
        producer.produce(topic, account, text, on_delivery=note((account, text)))
    producer.flush()
    return kept
