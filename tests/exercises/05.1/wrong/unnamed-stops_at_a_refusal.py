"""The first event that is refused ends it: those behind it are never sent."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    producer, kept = Producer({**options, "enable.idempotence": True}), []
    for account, text in events:
        errors = []
        producer.produce(topic, text, key=account, on_delivery=lambda error, _, errors=errors: errors.append(error))
        producer.flush()
        if errors[0] is not None:
            break
        kept.append((account, text))
    return kept
