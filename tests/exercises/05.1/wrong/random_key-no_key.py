"""Sends without a key, so an account's events are not put into the partition of its older ones."""

from functools import partial

from confluent_kafka import Producer


def send_events(options, topic, events):
    producer = Producer({**options, "acks": "all", "enable.idempotence": True})
    kept = []

    def report(event, error, message):
        if error is None:
            kept.append(event)

    for account, text in events:
        producer.produce(topic, text, on_delivery=partial(report, (account, text)))
    producer.flush()
    return kept
