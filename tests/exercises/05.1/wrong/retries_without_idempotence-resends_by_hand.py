"""Switches the client's retries off and sends failed events again itself: a lost answer makes a duplicate."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    producer = Producer({**options, "acks": "all", "retries": 0, "linger.ms": 0})
    kept = []
    for account, text in events:
        for _ in range(3):
            errors = []
            producer.produce(topic, text, key=account, on_delivery=lambda error, _: errors.append(error))
            producer.flush()
            if errors[0] is None:
                kept.append((account, text))
                break
    return kept
