"""Takes what was produced for kept."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    producer = Producer({**options, "enable.idempotence": True})
    for account, text in events:
        producer.produce(topic, text, key=account)
    producer.flush()
    return events
