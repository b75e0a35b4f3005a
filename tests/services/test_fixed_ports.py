"""A single node listens on the port that the caller chooses."""

from __future__ import annotations

import os
import socket

import pytest

from labsupport import Cassandra, DynamoDB, Etcd, Gearman, Kafka, Nats, RabbitMQ, Redis, ZooKeeper
from labsupport.errors import LearnerError, ServiceError
from labsupport.services.network import ports

SLOW_TO_START = [pytest.param(kind, marks=pytest.mark.long) for kind in (Cassandra, DynamoDB, Kafka, RabbitMQ)]


@pytest.fixture
def port():
    reserved = ports.draw(1)
    yield reserved[0]
    ports.give_back(reserved)


@pytest.mark.parametrize("kind", [Etcd, Gearman, Nats, Redis, ZooKeeper, *SLOW_TO_START])
def test_the_service_listens_on_the_chosen_port(kind, port):
    with kind(port=port) as service:
        assert service.port == port
        assert f"127.0.0.1:{port}" in service.url
        socket.create_connection(("127.0.0.1", port), timeout=60).close()


def test_a_port_that_is_in_use_is_reported_with_its_process(port):
    with socket.create_server(("127.0.0.1", port)), pytest.raises(ServiceError, match="is taken") as caught:
        Redis(port=port).start()
    assert f"process {os.getpid()}" in caught.value.what


@pytest.mark.parametrize("wrong", [80, 70000, "6379"])
def test_an_unusable_port_is_rejected(wrong):
    with pytest.raises(LearnerError, match="is not a port"):
        Redis(port=wrong)


def test_a_cluster_cannot_share_one_port(port):
    with pytest.raises(LearnerError, match="cannot share"):
        Etcd(nodes=3, port=port)
