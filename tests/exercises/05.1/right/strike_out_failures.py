"""Polls until each report is in, and returns the list without the events that failed."""

from functools import partial

from confluent_kafka import KafkaException, Producer


def send_events(options, topic, events):
    producer = Producer({**options, "enable.idempotence": "true", "batch.num.messages": 1})
    failed, waiting = set(), set()

    def report(number, error, message):
        waiting.discard(number)
        if error is not None:
            failed.add(number)

    for number, (account, text) in enumerate(events):
        try:
            producer.produce(topic, text.encode(), account.encode(), on_delivery=partial(report, number))
            waiting.add(number)
        except KafkaException:
            failed.add(number)
    while waiting:
        producer.poll(0.1)
    return [event for number, event in enumerate(events) if number not in failed]
