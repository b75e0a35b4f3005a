"""No key at all."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    kept = []

    def report(event):
        return lambda error, message: error or kept.append(event)

    producer = Producer({**options, "enable.idempotence": True})
    for account, text in events:
        producer.produce(topic, text, on_delivery=report((account, text)))
    producer.flush()
    return kept
