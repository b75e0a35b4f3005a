"""Computes the partition as confluent_kafka does (CRC32 of the key); one callback in the settings."""

import zlib

from confluent_kafka import Producer


def send_events(options, topic, events):
    reports = []
    settings = {"enable.idempotence": True, "on_delivery": lambda error, message: reports.append((error, message))}
    producer = Producer({**options, **settings})
    for account, text in events:
        producer.produce(topic, text, key=account, partition=zlib.crc32(account.encode()) % 3)
        producer.poll(0)
    producer.flush()
    return [(message.key().decode(), message.value().decode()) for error, message in reports if error is None]
