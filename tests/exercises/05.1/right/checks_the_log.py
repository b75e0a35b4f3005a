"""Believes no report: reads the log, and returns what it finds there."""

import uuid

from confluent_kafka import Consumer, KafkaError, Producer


def in_the_log(options, topic):
    settings = {"group.id": str(uuid.uuid4()), "auto.offset.reset": "earliest", "enable.partition.eof": True}
    consumer = Consumer({**options, **settings, "enable.auto.commit": False})
    consumer.subscribe([topic])
    found, ends = set(), set()
    while len(ends) < 3:
        message = consumer.poll(10)
        if message is None:
            continue
        if message.error():
            if message.error().code() == KafkaError._PARTITION_EOF:
                ends.add(message.partition())
            continue
        found.add((message.key().decode(), message.value().decode()))
    consumer.close()
    return found


def send_events(options, topic, events):
    producer = Producer({**options, "enable.idempotence": True})
    for account, text in events:
        producer.produce(topic, value=text, key=account)
    producer.flush()
    found = in_the_log(options, topic)
    return [event for event in events if tuple(event) in found]
