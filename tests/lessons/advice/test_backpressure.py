"""Lesson 16's bounded queue slows a publisher without losing a message that the broker has confirmed."""

import pika
import pytest

from labsupport import RabbitMQ

pytestmark = pytest.mark.long
JOBS = [b"1", b"2", b"3", b"4", b"5"]


@pytest.fixture(scope="module")
def broker():
    with RabbitMQ().start(external=False) as server:
        yield server


@pytest.fixture
def channel(broker):
    with broker.namespace() as url, pika.BlockingConnection(pika.URLParameters(url)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        yield channel


def test_a_prefetch_limit_does_not_slow_the_publisher(channel):
    channel.queue_declare("jobs", durable=True)
    channel.basic_qos(prefetch_count=1)
    channel.basic_consume("jobs", lambda *delivery: None)
    for job in JOBS:
        channel.basic_publish("", "jobs", job)
    assert channel.queue_declare("jobs", passive=True).method.message_count == len(JOBS) - 1


@pytest.mark.parametrize(
    ("overflow", "expected"), [({}, JOBS[-2:]), ({"x-overflow": "reject-publish"}, JOBS)], ids=["default", "reject"]
)
def test_a_bounded_queue_keeps_confirmed_jobs_only_if_it_rejects_new_ones(channel, overflow, expected):
    channel.queue_declare("jobs", durable=True, arguments={"x-max-length": 2, **overflow})
    processed = []

    def drain():
        while body := channel.basic_get("jobs", auto_ack=True)[2]:
            processed.append(body)

    for job in JOBS:
        try:
            channel.basic_publish("", "jobs", job)
        except pika.exceptions.NackError:
            drain()
            channel.basic_publish("", "jobs", job)
    drain()
    assert processed == expected
