"""`recover` undoes whatever an interrupted experiment has done to a service."""

from __future__ import annotations

import random

import pytest

from labsupport import Nats, running_services
from labsupport.errors import ServiceError
from labsupport.services.lifecycle import base


def interrupt_restart(node, monkeypatch):
    def press_stop(*_):
        raise KeyboardInterrupt

    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(node.service, "_rejoin", press_stop)
        node.restart()


def test_a_cluster_serves_clients_after_any_mix_of_faults(monkeypatch):
    generator = random.Random(4)
    with Nats(nodes=3, partitions=True) as cluster:
        faults = [
            lambda node: node.kill(),
            lambda node: node.pause(),
            lambda node: interrupt_restart(node, monkeypatch),
        ]
        generator.shuffle(faults)
        cluster.partition([[generator.choice(cluster.nodes)]])
        for node, fault in zip(cluster.nodes, faults, strict=True):
            fault(node)
        cluster.recover()
        assert [node.state for node in cluster.nodes] == ["running"] * 3
        assert not cluster.cuts
        assert all(cluster.monitor("/healthz", node)["status"] == "ok" for node in cluster.nodes)


def test_a_healthy_node_is_left_alone_and_a_stopped_service_is_refused():
    server = Nats().start(external=False)
    with server:
        pid = server.nodes[0].pid
        server.recover()
        assert server.nodes[0].pid == pid
    with pytest.raises(ServiceError, match="has been stopped"):
        server.recover()


def test_a_setup_cell_that_was_stopped_between_two_servers_keeps_the_first(monkeypatch):
    monkeypatch.setattr(base, "this_run", lambda: ("setup", 1))
    with Nats() as first:
        monkeypatch.setattr(base, "this_run", lambda: ("setup", 2))
        first.start()
        with Nats():
            assert first in running_services()
