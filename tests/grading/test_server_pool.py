"""Successive checks reuse a broker without affecting each other, and a damaged broker is not reused."""

from __future__ import annotations

import psutil
import pytest
import redis

from labsupport.checks.run import Decided
from labsupport.errors import ServiceError
from labsupport.instructor.grading.execution import server_pool
from labsupport.instructor.grading.execution.server_pool import Servers
from labsupport.node.verdict import Outcome
from labsupport.services import RabbitMQ, Redis, running_services


def test_a_running_broker_is_reused_and_a_crashed_one_is_replaced():
    with Servers() as servers:
        with servers.lend(RabbitMQ) as first:
            pass
        with pytest.raises(KeyError), servers.lend(RabbitMQ) as second:
            raise KeyError("a verdict on an answer")
        with servers.lend(RabbitMQ) as third:
            third.nodes[0].kill()
        with servers.lend(RabbitMQ) as fourth:
            assert fourth.nodes[0].state == "running"
        process = psutil.Process(fourth.nodes[0].pid)
        process.kill()  # This simulates a crash while no check is using the broker.
        process.wait()
        with servers.lend(RabbitMQ) as fifth:
            assert fifth.nodes[0].state == "running"
        assert first is second is third and fourth is not third and fifth is not fourth
    assert not {first, fourth, fifth} & set(running_services())


def test_a_server_without_namespaces_is_replaced_for_each_check():
    with Servers() as servers:
        with servers.lend(Redis) as first:
            pass
        with servers.lend(Redis) as second:
            assert second is not first and first not in running_services()


def test_a_server_is_not_reused_after_a_service_error():
    with Servers() as servers:
        with pytest.raises(ServiceError), servers.lend(RabbitMQ) as first:
            raise ServiceError("it does not answer")
        assert first not in running_services()


def test_a_broker_that_a_check_leaves_killed_is_discarded_without_a_namespace_error():
    with Servers() as servers:
        with servers.lend(RabbitMQ) as rabbit, rabbit.namespace():
            rabbit.nodes[0].kill()
        assert rabbit not in running_services()


def test_an_answer_that_exceeds_a_servers_memory_limit_fails(monkeypatch):
    monkeypatch.setattr(server_pool, "MAX_SERVER_MB", 60)
    with Servers() as servers:
        with pytest.raises(Decided) as decided, servers.lend(Redis) as store:
            client = redis.Redis.from_url(store.url)
            with pytest.raises(redis.RedisError):
                for number in range(1000):
                    client.set(f"key {number}", b"x" * 1_000_000)
        assert store not in running_services()
    assert decided.value.outcome is Outcome.FAIL and "without finishing" in str(decided.value)
