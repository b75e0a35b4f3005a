"""Compares the error of a report with None by ==, which raises a TypeError when there is one."""

import contextlib

from confluent_kafka import KafkaException, Producer


def send_events(options, topic, events):
    producer = Producer({**options, "enable.idempotence": True})
    kept = []

    def reporter(event):
        def report(error, message):
            if error == None:  # noqa: E711 — that is the mistake
                kept.append(event)

        return report

    for event in events:
        account, text = event
        with contextlib.suppress(KafkaException):
            producer.produce(topic, text, key=account, on_delivery=reporter(event))
    producer.flush()
    return kept
