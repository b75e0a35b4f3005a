"""The lambda looks up account and text when the report comes, which is after the loop. Breaks "return the pairs that
are surely in the log": it returns the last pair again and again."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    kept = []
    producer = Producer({**options, "enable.idempotence": True})
    for account, text in events:
        producer.produce(
            topic,
            text,
            key=account,
            on_delivery=lambda error, message: error or kept.append((account, text)),
        )
    producer.flush()
    return kept
