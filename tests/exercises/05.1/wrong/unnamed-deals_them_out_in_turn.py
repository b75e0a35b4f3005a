"""The account is the key, and each event goes into the next partition all the same."""

import itertools

from confluent_kafka import Producer


def send_events(options, topic, events):
    kept, turn = [], itertools.cycle(range(3))

    def note(event):
        return lambda error, message: error or kept.append(event)

    producer = Producer({**options, "enable.idempotence": True})
    for account, text in events:
        producer.produce(topic, text, key=account, partition=next(turn), on_delivery=note((account, text)))
    producer.flush()
    return kept
