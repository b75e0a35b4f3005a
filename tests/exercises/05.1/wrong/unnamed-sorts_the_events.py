"""Sorts the pairs to group them by account. Breaks "in the order of the list": the texts of an account are sorted
too, so that "closed" comes before "opened"."""

from itertools import groupby
from operator import itemgetter

from confluent_kafka import Producer


def send_events(options, topic, events):
    producer = Producer({**options, "enable.idempotence": True})
    kept = []
    for account, group in groupby(sorted(events), key=itemgetter(0)):
        for pair in group:
            producer.produce(
                topic, pair[1], key=account, on_delivery=lambda err, msg, pair=pair: err or kept.append(pair)
            )
        producer.flush()
    return kept
