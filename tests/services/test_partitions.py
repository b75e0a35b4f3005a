"""Test partitions in real clusters: an isolated node stops serving, the majority continues, and healing repairs it."""

from __future__ import annotations

import asyncio
import base64
import functools
import os
import socket
import types

import pytest

from labsupport.errors import LearnerError, ServiceError, SetupError
from labsupport.services import Etcd, Gearman, Nats, Redis
from labsupport.services.lifecycle.partitions import Peers
from labsupport.services.probes import NotYet, http, resp
from labsupport.services.probes.nats import NatsConnection
from tests.support import waiting

WAIT_S = 60.0

# While a cluster reacts to a partition, connections can fail and there may be no leader.
until = functools.partial(waiting.until, errors=(OSError, EOFError, NotYet, ServiceError))


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def put(node, key, value):
    return http.request(node.port, "/v3/kv/put", {"key": encoded(key), "value": encoded(value)}, timeout_s=2)


def get(node, key):
    found = http.request(node.port, "/v3/kv/range", {"key": encoded(key)}, timeout_s=2).get("kvs", [])
    return base64.b64decode(found[0]["value"]).decode() if found else None


def leader_among(etcd, nodes):
    return until(lambda: (found := etcd.leader()) in nodes and found)


def served(node, key):
    """Return whether the node responds to a linearizable read."""
    try:
        get(node, key)
    except (OSError, NotYet):
        return False
    return True


@pytest.fixture(scope="module")
def cluster():
    with Etcd(nodes=3, partitions=True) as etcd:
        yield etcd


@pytest.fixture
def etcd(cluster):
    yield cluster
    cluster.heal()
    for node in cluster.nodes:
        until(lambda: served(node, "any"))  # noqa: B023


def test_an_isolated_leader_is_replaced_and_serves_no_clients(etcd):
    first = etcd.leader()
    others = [node for node in etcd.nodes if node is not first]
    etcd.partition([[first], others])
    second = leader_among(etcd, others)
    until(lambda: put(second, "during", "the partition"))
    assert not served(first, "during") and served(second, "during")
    etcd.heal()
    until(lambda: get(first, "during") == "the partition")


def test_traffic_is_counted_per_direction_and_none_crosses_a_partition(etcd):
    isolated, *others = (node.name for node in etcd.nodes)
    until(lambda: {isolated, *others} <= {name for way in etcd.traffic for name in way})
    etcd.partition([[isolated]])
    before = etcd.traffic
    until(lambda: etcd.traffic[tuple(others)] > before[tuple(others)])
    assert all(etcd.traffic[way] == before[way] for way in before if isolated in way)


def test_the_nodes_that_are_in_no_group_form_one_side_of_the_partition(etcd):
    isolated = etcd.nodes[2]
    etcd.partition([[isolated.name]])
    until(lambda: not served(isolated, "key"))
    until(lambda: put(leader_among(etcd, etcd.nodes[:2]), "key", "value"))


def test_no_node_serves_clients_when_all_are_isolated(etcd):
    etcd.partition([[node] for node in etcd.nodes])
    for node in etcd.nodes:
        until(lambda: not served(node, "key"))  # noqa: B023


def test_a_partition_can_block_a_single_direction():
    """The relay treats this process as node "a", and the listening socket as node "b"."""
    nodes = [types.SimpleNamespace(name="a", pid=os.getpid())]
    with socket.create_server(("127.0.0.1", 0)) as listener, Peers(lambda: nodes) as peers:
        a = socket.create_connection(("127.0.0.1", peers.front("b", listener.getsockname()[1])), WAIT_S)
        b, _ = listener.accept()
        with a, b:
            peers.cut(frozenset({("a", "b")}))
            a.sendall(b"from a")
            b.sendall(b"from b")
            assert a.recv(100) == b"from b"
            b.settimeout(0.1)
            with pytest.raises(TimeoutError):
                b.recv(100)
            peers.cut(frozenset({("b", "a"), ("b", "c")}))
            b.settimeout(WAIT_S)
            assert b.recv(100) == b"from a"
            b.sendall(b"later")
            a.settimeout(0.1)
            with pytest.raises(TimeoutError):
                a.recv(100)
            a.settimeout(WAIT_S)
            peers.cut(frozenset())
            assert a.recv(100) == b"later"


def test_a_connection_that_a_node_abandons_during_a_partition_never_arrives():
    nodes = [types.SimpleNamespace(name="a", pid=os.getpid())]
    with socket.create_server(("127.0.0.1", 0)) as listener, Peers(lambda: nodes) as peers:
        listener.settimeout(WAIT_S)
        address = ("127.0.0.1", peers.front("b", listener.getsockname()[1]))
        for cut in (("a", "b"), ("b", "a")):
            peers.cut(frozenset({cut}))
            with socket.create_connection(address, WAIT_S) as patient:
                patient.sendall(b"patient")
                with socket.create_connection(address, WAIT_S) as abandoned:
                    abandoned.sendall(b"abandoned")
                    until(lambda: len(peers.late) == 2)
                peers.cut(frozenset())
                with listener.accept()[0] as b:
                    assert b.recv(100) == b"patient"
            until(lambda: not peers.links)
        with socket.create_connection(address, WAIT_S) as last, listener.accept()[0] as b:
            last.sendall(b"last")
            assert b.recv(100) == b"last"


def test_a_partition_does_not_affect_a_process_that_is_not_a_node():
    with socket.create_server(("127.0.0.1", 0)) as listener, Peers(list) as peers:
        port = peers.front("b", listener.getsockname()[1])
        peers.cut(frozenset({("a", "b"), ("b", "a")}))
        with socket.create_connection(("127.0.0.1", port), WAIT_S) as stranger:
            stranger.sendall(b"hello")
            connection, _ = listener.accept()
            with connection:
                assert connection.recv(100) == b"hello"


def test_a_link_to_a_server_outside_the_partition_never_waits_for_the_look_up_of_its_caller(monkeypatch):
    looked_up = []

    async def caller(link):
        looked_up.append(link)
        return "a"

    with socket.create_server(("127.0.0.1", 0)) as listener, Peers(list) as peers:
        monkeypatch.setattr(peers, "caller", caller)
        address = ("127.0.0.1", peers.front("c", listener.getsockname()[1]))
        peers.cut(frozenset({("a", "b"), ("b", "a")}))
        with socket.create_connection(address, WAIT_S) as a, listener.accept()[0] as c:
            a.sendall(b"ping")
            assert c.recv(100) == b"ping"
            c.sendall(b"pong")
            assert a.recv(100) == b"pong"
    assert looked_up == []


def test_a_closed_connection_is_attributed_to_no_node():
    with socket.create_server(("127.0.0.1", 0)) as listener, Peers(list) as peers:
        with socket.create_connection(("127.0.0.1", peers.front("b", listener.getsockname()[1])), WAIT_S):
            [link] = until(lambda: list(peers.links))
            listener.accept()[0].close()
        until(lambda: not peers.links)
        assert asyncio.run_coroutine_threadsafe(peers.caller(link), peers.loop).result(WAIT_S) == ""


def test_a_node_that_restarts_during_a_partition_stays_isolated(etcd):
    isolated = next(node for node in etcd.nodes if node is not etcd.leader())
    etcd.partition([[isolated]])
    isolated.kill()
    # `restart` would wait for the node to respond, which it cannot do while it is isolated.
    isolated._launch()
    until(lambda: isolated.state == "running" and not served(isolated, "key"))
    etcd.heal()
    until(lambda: served(isolated, "key"))


def test_an_invalid_partition_raises_a_learner_error(etcd):
    with pytest.raises(LearnerError, match="no node 'etcd-7'"):
        etcd.partition([["etcd-7"]])
    with Etcd() as direct, pytest.raises(LearnerError, match="without support for network partitions") as caught:
        direct.partition([["etcd-0"]])
    assert "Etcd(nodes=3, partitions=True)" in caught.value.do


def test_stopping_a_service_closes_its_relay():
    with Etcd(partitions=True) as etcd:
        relay = etcd._between
    assert relay.closed


@pytest.mark.long
def test_a_write_that_an_isolated_redis_primary_acknowledged_is_lost():
    with Redis(nodes=3, partitions=True) as service:

        def ask(node, *command):
            with resp.connected(node.port, service.password, timeout_s=5) as client:
                return client.execute_command(*command)

        first = service.leader()
        until(lambda: ask(first, "SET", "key", "before"))
        until(lambda: all(ask(node, "GET", "key") == "before" for node in service.nodes))
        # The sentinels are on the majority side.
        service.partition([[first]])
        second = until(lambda: (found := service.leader(timeout_s=60)) is not first and found)
        assert ask(first, "SET", "key", "acknowledged")
        assert ask(second, "GET", "key") == "before"
        service.heal()
        until(lambda: ask(first, "ROLE")[0] == "slave")
        until(lambda: ask(first, "GET", "key") == "before")


@pytest.mark.long
def test_a_nats_stream_elects_a_new_leader_on_the_majority_side():
    with Nats(nodes=3, partitions=True) as nats:

        def call(node, request, body=None):
            with NatsConnection(node.url, timeout_s=5) as client:
                return client.jetstream(request, body, timeout_s=5)

        until(lambda: call(nats.nodes[0], "STREAM.CREATE.ORDERS", {"name": "ORDERS", "num_replicas": 3}))
        first = until(lambda: nats.leader("ORDERS"))
        nats.partition([[first]])
        until(lambda: nats.leader("ORDERS") is not first)
        until(lambda: not nats.monitor("/jsz", first)["meta_cluster"].get("leader"))
        nats.heal()
        # The key "leader" is missing until the node has rejoined.
        until(lambda: call(first, "STREAM.INFO.ORDERS")["cluster"].get("leader") == nats.leader("ORDERS").name)


def test_a_system_without_replication_cannot_be_partitioned():
    with pytest.raises(SetupError, match="cannot partition the nodes of Gearman"):
        Gearman().partition([["gearman-0"]])
