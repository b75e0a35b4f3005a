"""Chooses the partition by Python's hash of the account."""

from confluent_kafka import Producer


def send_events(options, topic, events):
    kept = []

    def report(event):
        return lambda error, message: error or kept.append(event)

    producer = Producer({**options, "enable.idempotence": True})
    partitions = len(producer.list_topics(topic).topics[topic].partitions)
    for account, text in events:
        place = hash(account) % partitions
        producer.produce(topic, text, key=account, partition=place, on_delivery=report((account, text)))
    producer.flush()
    return kept
