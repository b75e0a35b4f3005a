"""Places accounts as Java's client does, where another client has placed them before."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    kept = []

    def report(error, message):
        if not error:
            kept.append((message.key().decode(), message.value().decode()))

    producer = Producer({**options, "enable.idempotence": True, "partitioner": "murmur2_random"})
    for account, text in events:
        producer.produce(topic, text, key=account, on_delivery=report)
    producer.flush()
    return kept
