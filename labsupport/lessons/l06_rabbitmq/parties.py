"""The publisher and consumer processes that the comparison runs against RabbitMQ, NATS and Kafka.

    python -m labsupport.lessons.l06_rabbitmq.parties publisher kafka QUEUE FATAL m1 m2 …
    python -m labsupport.lessons.l06_rabbitmq.parties consumer kafka QUEUE FATAL

The environment variable LAB_CONNECTION holds the client's connection settings as JSON.

A publisher sends one message at a time and retries it until the broker confirms it. A consumer processes one message at
a time and then acknowledges it. Both print one line per event, with the event's name, the message and the time.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import sys
import time
from collections.abc import Iterator
from typing import Any

WORK_S = 0.02  # Processing a normal message takes this long.
SLOW_WORK_S = 2.0  # Processing the fault message takes this long.


def rabbitmq_publisher(urls: list[str], queue: str, pending: list[str]) -> Iterator[str]:
    import pika

    while pending:
        with contextlib.suppress(pika.exceptions.AMQPError):
            channel = _rabbitmq(urls)
            channel.confirm_delivery()
            while pending:
                properties = pika.BasicProperties(delivery_mode=2)
                channel.basic_publish("", queue, pending[0].encode(), properties, mandatory=True)
                yield pending.pop(0)
        time.sleep(0.05)


def rabbitmq_consumer(urls: list[str], queue: str) -> Iterator[str]:
    import pika

    while True:
        with contextlib.suppress(pika.exceptions.AMQPError):
            channel = _rabbitmq(urls)
            channel.basic_qos(prefetch_count=1)
            report("ready", queue)
            for method, _, body in channel.consume(queue):
                yield body.decode()
                channel.basic_ack(method.delivery_tag)
        time.sleep(0.05)


def _rabbitmq(urls: list[str]) -> Any:
    import pika

    return pika.BlockingConnection([pika.URLParameters(url) for url in urls]).channel()


def kafka_publisher(options: dict[str, Any], topic: str, pending: list[str]) -> Iterator[str]:
    import confluent_kafka

    producer = confluent_kafka.Producer({**options, "enable.idempotence": True, "linger.ms": 0})
    for message in pending:
        producer.produce(topic, message)  # The client retries until the in-sync replicas have the message.
        producer.flush()
        yield message


def kafka_consumer(options: dict[str, Any], topic: str) -> Iterator[str]:
    import confluent_kafka

    group = {"group.id": topic, "group.protocol": "consumer", "auto.offset.reset": "earliest"}
    consumer = confluent_kafka.Consumer({**options, **group, "enable.auto.commit": False})
    consumer.subscribe([topic])
    report("ready", topic)
    while True:
        message = consumer.poll(0.1)
        if message and not message.error():
            yield (message.value() or b"").decode()
            with contextlib.suppress(confluent_kafka.KafkaException):  # The partition may have been reassigned.
                consumer.commit(message=message, asynchronous=False)


def nats_publisher(urls: list[str], stream: str, pending: list[str]) -> Iterator[str]:
    import nats

    wait = asyncio.new_event_loop().run_until_complete
    connection = wait(nats.connect(urls, max_reconnect_attempts=-1))
    while pending:
        with contextlib.suppress(nats.errors.Error):  # The stream has no leader, or the response was lost.
            wait(connection.jetstream(timeout=1).publish(stream, pending[0].encode()))
            yield pending.pop(0)


def nats_consumer(urls: list[str], stream: str) -> Iterator[str]:
    import nats

    wait = asyncio.new_event_loop().run_until_complete
    connection = wait(nats.connect(urls, max_reconnect_attempts=-1))
    subscription = wait(connection.jetstream().pull_subscribe_bind(stream, stream))
    report("ready", stream)
    while True:
        with contextlib.suppress(nats.errors.Error):
            for message in wait(subscription.fetch(1, timeout=1)):
                yield message.data.decode()
                wait(message.ack())


def report(kind: str, message: str) -> None:
    print(kind, message, time.monotonic(), flush=True)


def publisher(messages: Iterator[str], fault_message: str) -> None:
    """Report each confirmed message, but crash after `fault_message` is confirmed and before it is reported."""
    for message in messages:
        if message == fault_message:
            os._exit(1)
        report("confirmed", message)
        time.sleep(WORK_S)


def consumer(messages: Iterator[str], fault_message: str) -> None:
    """Process each message. `fault_message` takes longer, which leaves time to kill or pause the consumer."""
    for message in messages:
        report("has", message)
        time.sleep(SLOW_WORK_S if message == fault_message else WORK_S)
        report("did", message)


if __name__ == "__main__":
    role, system, queue, fault_message, *messages = sys.argv[1:]
    settings = os.environ["LAB_CONNECTION"]
    client = globals()[f"{system}_{role}"]
    arguments = [messages] if role == "publisher" else []
    globals()[role](client(json.loads(settings), queue, *arguments), fault_message)
