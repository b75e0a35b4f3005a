"""Gauges count the waiting, unacknowledged and redelivered messages in real brokers."""

from __future__ import annotations

import asyncio

import pytest

from labsupport import Etcd, LearnerError, Nats, RabbitMQ
from labsupport.services.probes import NotYet
from tests.support.waiting import until


def wait_for(gauge, wanted: dict[str, int]) -> None:
    """Wait until the gauge returns `wanted`. A gauge can fail briefly while the broker is busy."""
    until(gauge, holds=lambda seen: seen == wanted, errors=(NotYet, TimeoutError))


@pytest.mark.parametrize("kind", ["classic", "quorum"])
@pytest.mark.long
def test_a_rabbitmq_gauge_counts_ready_unacked_and_redelivered_messages(kind):
    import pika

    with RabbitMQ() as rabbit, pika.BlockingConnection(pika.URLParameters(rabbit.url)) as connection:
        channel = connection.channel()
        channel.queue_declare("jobs", durable=True, arguments={"x-queue-type": kind})
        gauge = rabbit.gauge("jobs")
        channel.basic_publish("", "jobs", b"one")
        wait_for(gauge, {"ready": 1, "unacked": 0, "redelivered": 0})
        method, _, _ = channel.basic_get("jobs")
        wait_for(gauge, {"ready": 0, "unacked": 1, "redelivered": 0})
        channel.basic_nack(method.delivery_tag)
        wait_for(gauge, {"ready": 1, "unacked": 0, "redelivered": 0})
        channel.basic_get("jobs")
        wait_for(gauge, {"ready": 0, "unacked": 1, "redelivered": 1})
        # A new gauge counts redeliveries from zero.
        assert rabbit.gauge("jobs")()["redelivered"] == 0


def test_a_nats_gauge_counts_the_messages_of_each_consumer():
    import nats

    async def consume(server):
        client = await nats.connect(server.url, connect_timeout=60)
        stream = client.jetstream(timeout=60)
        await stream.add_stream(name="ORDERS", subjects=["orders"])
        first = await stream.pull_subscribe("orders", durable="first")
        await stream.publish("orders", b"one")
        gauge = server.gauge("ORDERS")
        wait_for(gauge, {"waiting": 1, "unacked": 0, "redelivered": 0})
        [message] = await first.fetch(1, timeout=60)
        wait_for(gauge, {"waiting": 0, "unacked": 1, "redelivered": 0})
        await message.nak()
        await first.fetch(1, timeout=60)
        wait_for(gauge, {"waiting": 0, "unacked": 1, "redelivered": 1})
        await stream.pull_subscribe("orders", durable="second")
        until(gauge, holds=lambda counts: counts.get("second: waiting") == 1, errors=(NotYet, TimeoutError))
        await client.close()

    with Nats() as server:
        asyncio.run(consume(server))


def test_a_system_without_a_backlog_has_no_gauge():
    with pytest.raises(LearnerError, match="etcd has no queue"):
        Etcd().gauge("jobs")
