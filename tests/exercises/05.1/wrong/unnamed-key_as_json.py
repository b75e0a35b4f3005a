"""The key is the account as JSON: with quotation marks it belongs into another partition."""

import json

from confluent_kafka import Producer


def send_events(options, topic, events):
    producer = Producer({**options, "enable.idempotence": True})
    kept = []
    for event in events:
        account, text = event
        producer.produce(
            topic,
            text,
            key=json.dumps(account),
            on_delivery=lambda error, message, event=event: error or kept.append(event),
        )
    producer.flush()
    return kept
