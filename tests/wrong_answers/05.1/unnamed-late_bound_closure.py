"""The report uses the loop's variables, which by then hold the last event: it returns that one many times."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    producer = Producer({**options, "acks": "all", "enable.idempotence": True})
    kept = []

    def report(error, message):
        if error is None:
            kept.append((account, text))

    for account, text in events:
        producer.produce(topic, text, key=account, on_delivery=report)
    producer.flush()
    return kept
