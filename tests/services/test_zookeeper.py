"""Test the ZooKeeper service through the client library that the lessons use."""

from __future__ import annotations

import contextlib

import kazoo.exceptions
import pytest
from kazoo.client import KazooClient
from kazoo.handlers.threading import KazooTimeoutError

from labsupport.errors import ServiceError
from labsupport.notebook import outages
from labsupport.services import ZooKeeper
from tests.services.owners import listeners_of
from tests.support.waiting import until


@contextlib.contextmanager
def client(hosts, **options):
    connection = KazooClient(hosts, timeout=5, **options)
    connection.start(timeout=30)
    try:
        yield connection
    finally:
        connection.stop()
        connection.close()


def at(node):
    return f"127.0.0.1:{node.port}"


@pytest.fixture(scope="module")
def single():
    with ZooKeeper() as service:
        yield service


@pytest.fixture(scope="module")
def ensemble():
    with ZooKeeper(nodes=3) as service:
        yield service


def test_a_started_server_is_ready_and_its_tree_is_unmodified(single):
    assert single.url == f"zookeeper://127.0.0.1:{single.port}" and single.hosts == f"127.0.0.1:{single.port}"
    with client(single.hosts) as session:
        assert session.get_children("/") == ["zookeeper"]
        assert session.create("/first-", sequence=True) == "/first-0000000000", "no znode was created earlier"
        session.create("/kept", b"1")
        session.set("/kept", b"2", version=0)
        with pytest.raises(kazoo.exceptions.BadVersionError):
            session.set("/kept", b"3", version=0)
        assert session.get("/kept")[0] == b"2"


def test_acknowledged_writes_survive_a_kill_and_a_restart(single):
    with client(single.hosts) as session:
        session.create("/survives", b"yes")
    port = single.port
    single.nodes[0].kill()
    single.nodes[0].restart()
    with client(single.hosts) as session:
        assert (single.port, session.get("/survives")[0]) == (port, b"yes")


def test_a_paused_server_responds_after_it_is_resumed(single):
    with client(single.hosts) as session:
        single.nodes[0].pause()
        with pytest.raises(KazooTimeoutError) as caught:
            session.get_async("/").get(timeout=0.3)
        shown = outages.advice(caught.value, [single], {"zookeeper": single})
        assert "ZooKeeper is paused" in shown and "zookeeper.nodes[0].resume()" in shown
        single.nodes[0].resume()
        assert session.retry(session.exists, "/zookeeper")


def test_an_external_server_is_used_and_never_killed(single, monkeypatch):
    monkeypatch.setenv("LAB_ZOOKEEPER_URL", single.url)
    with ZooKeeper() as other:
        assert other.url == single.url
        with pytest.raises(ServiceError, match="did not start this"):
            other.nodes[0].kill()
    assert single.nodes[0].state == "running"


def test_a_single_server_is_the_leader(single):
    assert single.leader() is single.nodes[0]


def test_the_service_listens_only_on_the_loopback_interface(ensemble):
    listeners = listeners_of(ensemble._directory)
    assert len(listeners) >= 7 and all(each.startswith("127.0.0.1:") for each in listeners), listeners


@pytest.mark.long
def test_a_killed_leader_is_replaced_and_nothing_is_lost(ensemble):
    first = ensemble.leader()
    with client(ensemble.hosts) as session:
        session.create("/before", b"the election")
        first.kill()
        second = ensemble.leader(timeout_s=30)
        assert second is not first
        assert session.retry(session.get, "/before")[0] == b"the election"
        session.retry(session.create, "/meanwhile", b"without the first")
    first.restart()
    with client(at(first)) as session:
        session.sync("/")
        assert session.get("/meanwhile")[0] == b"without the first"


@pytest.mark.long
def test_a_paused_leader_is_replaced_and_is_no_longer_reported_after_it_resumes(ensemble):
    first = ensemble.leader()
    with client(ensemble.hosts) as session:
        session.create("/acknowledged")
    first.pause()
    second = ensemble.leader(timeout_s=30)
    assert second is not first
    with client(at(second)) as session:
        assert session.exists("/acknowledged")
    first.resume()
    assert ensemble.leader(timeout_s=30) is not first


@pytest.mark.long
def test_an_ephemeral_znode_is_deleted_when_its_session_ends(ensemble):
    with client(ensemble.hosts) as watcher:
        with client(ensemble.hosts) as holder:
            holder.create("/lock", ephemeral=True)
            # The watcher may be connected to another server, which can lag behind.
            watcher.sync("/")
            assert watcher.exists("/lock")
        watcher.sync("/")
        assert watcher.exists("/lock") is None


@pytest.mark.long
def test_without_a_majority_there_is_no_leader_but_a_server_can_restart(ensemble):
    with client(ensemble.hosts) as session:
        session.ensure_path("/kept")
    for node in ensemble.nodes:
        node.kill()
    with pytest.raises(ServiceError, match="for a leader"):
        ensemble.leader(timeout_s=0.3)
    # This restart must return although the node cannot serve clients without a majority.
    ensemble.nodes[2].restart()
    ensemble.nodes[0].restart()
    ensemble.nodes[1].restart()
    ensemble.leader(timeout_s=30)
    with client(ensemble.hosts) as session:
        assert session.exists("/kept")


@pytest.mark.long
def test_an_isolated_leader_is_replaced_and_serves_no_clients():
    with ZooKeeper(nodes=3, partitions=True) as service:
        first = service.leader()
        service.partition([[first]])
        until(lambda: service.leader(timeout_s=60) is not first)
        with client(at(service.leader(timeout_s=60))) as session:
            session.create("/during", b"the partition")
        until(lambda: not serves(first))
        service.heal()
        until(lambda: serves(first))
        with client(at(first)) as session:
            session.sync("/")
            assert session.get("/during")[0] == b"the partition"


def test_a_server_that_restarts_during_a_partition_stays_isolated():
    with ZooKeeper(nodes=3, partitions=True) as service:
        # This server has the lowest ID, so the other servers open the election connections to it.
        isolated = service.nodes[0]
        service.partition([[isolated]])
        isolated.kill()
        # `restart` would wait for the server to accept sessions, which it cannot do while it is isolated.
        isolated._launch()
        until(lambda: isolated.state == "running" and not serves(isolated))
        service.heal()
        until(lambda: serves(isolated))


def serves(node):
    """Return whether the server can create a session, which requires a majority of the ensemble."""
    connection = KazooClient(at(node), timeout=2)
    try:
        connection.start(timeout=2)
    except KazooTimeoutError:
        return False
    finally:
        connection.stop()
        connection.close()
    return True
