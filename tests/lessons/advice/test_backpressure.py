"""Lesson 16's advice slows a publisher or pauses a worker without losing a message."""

import pika
import pytest

from labsupport import RabbitMQ
from tests.lessons.advice.rabbitmq_queues import advised_arguments, declare
from tests.support.waiting import until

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
    for job in JOBS:
        publish_until_accepted(channel, "", job, processed)
    assert processed + take_all(channel, "jobs") == expected


def publish_until_accepted(channel, exchange, job, processed):
    """Resend a rejected job after a consumer has made room in the queue `jobs`."""
    try:
        channel.basic_publish(exchange, "jobs", job)
    except pika.exceptions.NackError:
        processed += take_all(channel, "jobs")
        channel.basic_publish(exchange, "jobs", job)


def take_all(channel, queue):
    return list(iter(lambda: channel.basic_get(queue, auto_ack=True)[2], None))


@pytest.mark.parametrize(("has_confirms", "expected"), [(False, JOBS[:2]), (True, JOBS)])
def test_a_rejected_job_vanishes_unless_the_publisher_uses_confirms(channel, has_confirms, expected):
    channel.queue_declare("jobs", durable=True, arguments={"x-max-length": 2, "x-overflow": "reject-publish"})
    publishing = channel if has_confirms else channel.connection.channel()
    processed = []
    for job in JOBS:
        publish_until_accepted(publishing, "", job, processed)
    assert processed + take_all(publishing, "jobs") == expected


def test_a_resent_job_is_duplicated_in_a_queue_that_had_accepted_it(channel):
    channel.queue_declare("jobs", durable=True, arguments={"x-max-length": 1, "x-overflow": "reject-publish"})
    channel.queue_declare("archive", durable=True)
    for queue in ("jobs", "archive"):
        channel.queue_bind(queue, "amq.fanout")
    for job in JOBS[:2]:
        publish_until_accepted(channel, "amq.fanout", job, processed=[])
    assert take_all(channel, "archive") == [b"1", b"2", b"2"]


def test_a_waiting_worker_uses_up_a_delivery_unless_it_sends_heartbeats(broker):
    def take_a_job(queue):
        """Return a connection that holds a job, which one failed delivery dead-letters."""
        arguments = advised_arguments(queue)
        arguments[queue]["x-delivery-limit"] = 0
        connection = pika.BlockingConnection(pika.URLParameters(broker.url + "?heartbeat=5"))
        channel = connection.channel()
        declare(channel, arguments)
        channel.basic_publish("", queue, b"a job")
        next(channel.consume(queue))
        return connection

    with take_a_job("advised") as advised:
        silent = take_a_job("silent")

        def wait_and_count_dead_letters():
            advised.sleep(0.1)
            return broker.queue_depth("silent.dead").ready

        until(wait_and_count_dead_letters, "the silent worker's job to be dead-lettered")
        assert broker.queue_depth("advised") == (0, 1)
        with pytest.raises(pika.exceptions.AMQPConnectionError):
            silent.channel()
