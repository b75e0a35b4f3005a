"""The services still accept the names and argument orders of release 6e69fdb."""

from __future__ import annotations

import asyncio
import threading

import pytest

from labsupport import Etcd, Nats, Proxy, RabbitMQ, Redis, ServiceError
from labsupport.services.probes.nats import NatsConnection
from tests.waiting import LIMIT_S


def test_the_leader_of_a_stream_can_be_requested_by_either_keyword():
    with Nats() as server:
        with NatsConnection(server.url, LIMIT_S) as client:
            client.jetstream("STREAM.CREATE.ORDERS", {"name": "ORDERS"}, timeout_s=LIMIT_S)
        assert server.leader(stream="ORDERS") is server.leader(of="ORDERS") is server.leader(None) is server.nodes[0]
        with pytest.raises(ServiceError, match="no stream 'MISSING'"):
            server.leader(stream="MISSING")


def test_a_number_as_first_argument_of_leader_is_the_timeout():
    with Redis() as server:
        assert server.leader(5.0) is server.nodes[0]
        server.nodes[0].kill()
        with pytest.raises(ServiceError, match=r"after 0\.05 s"):
            server.leader(0.05)


def test_a_service_and_its_class_have_the_name_of_their_system():
    assert (RabbitMQ.system, Etcd().system) == ("rabbitmq", "etcd")


def test_a_proxy_runs_a_coroutine_in_its_thread():
    finished = threading.Event()

    async def work():
        await asyncio.sleep(0)
        finished.set()

    with Redis() as server, Proxy(server) as proxy:
        proxy.call(lambda: proxy.spawn(work()))
        assert finished.wait(LIMIT_S)


def test_a_service_error_records_whether_the_outcome_is_definite():
    assert ServiceError("It was rejected.", definite=True).definite is True
    assert ServiceError("It is not running.").definite is None
