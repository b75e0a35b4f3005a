"""Test the operations and failures of Redis (or Valkey) that the lessons use."""

from __future__ import annotations

import contextlib
import tempfile

import pytest
import redis

from labsupport.services import Redis
from labsupport.services.lifecycle import node
from labsupport.services.redis import PRIMARY
from tests.support.waiting import until


@pytest.fixture(scope="module")
def single():
    with Redis() as service:
        yield service


@pytest.fixture  # A shared cluster would still be recovering from the previous test's failover.
def cluster():
    with Redis(nodes=3) as service:
        yield service


def client_of(node, **options):
    return redis.Redis.from_url(node.url, socket_timeout=5, decode_responses=True, **options)


def write_and_replicate(primary, key, value):
    # WAIT covers only the writes of its own connection, and must end before the socket's timeout.
    with redis.Redis.from_url(primary.url, socket_timeout=90, single_connection_client=True) as client:
        client.set(key, value)
        assert client.wait(2, 60_000) == 2


def test_a_started_server_is_ready_and_has_no_data_from_the_readiness_probe(single):
    client = client_of(single)
    assert client.keys() == []
    assert client.set("greeting", "hello") and client.get("greeting") == "hello"


def test_the_server_starts_if_its_locale_is_not_installed(monkeypatch):
    ours = node.environment
    monkeypatch.setattr(node, "environment", lambda home, **more: ours(home, **{"LANG": "no.where", **more}))
    with Redis() as service:
        assert client_of(service).ping()


def test_a_client_without_the_password_is_rejected(single):
    with pytest.raises(redis.AuthenticationError):
        redis.Redis(port=single.port, retry=None).ping()


def test_an_account_can_use_the_server_but_cannot_administer_it(single):
    client = redis.Redis.from_url(single.account(), decode_responses=True)
    assert client.set("greeting", "hello") and client.eval("return redis.call('GETDEL', 'greeting')", 0) == "hello"
    for command in ("SHUTDOWN", "CONFIG SET port 1", "ACL DELUSER default"):
        with pytest.raises(redis.exceptions.NoPermissionError):
            client.execute_command(*command.split())


def test_the_data_directory_can_have_a_space_in_its_path(tmp_path, monkeypatch):
    (tmp_path / "My Disk").mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "My Disk"))
    # The test uses a cluster because sentinels rewrite their configuration files.
    with Redis(nodes=3) as service:
        assert client_of(service.leader()).ping()


def test_acknowledged_writes_survive_a_kill_and_a_restart():
    with Redis() as service:
        port, client = service.port, client_of(service)
        for number in range(500):
            client.rpush("numbers", number)
        service.nodes[0].kill()
        service.nodes[0].restart()
        assert service.port == port
        assert client_of(service).llen("numbers") == 500


def test_a_paused_server_keeps_its_connections_and_responds_after_it_is_resumed(single):
    client = redis.Redis.from_url(single.url, single_connection_client=True, retry=None)
    client.ping()
    single.nodes[0].pause()
    client.connection.update_current_socket_timeout(0.2)
    with pytest.raises(redis.TimeoutError):
        client.ping()
    single.nodes[0].resume()
    assert client_of(single).ping()


def test_every_write_to_the_primary_reaches_both_replicas(cluster):
    primary = cluster.leader()
    write_and_replicate(primary, "copied", "yes")
    replicas = [node for node in cluster.nodes if node is not primary]
    assert [client_of(node).get("copied") for node in replicas] == ["yes", "yes"]
    with pytest.raises(redis.ReadOnlyError):
        client_of(replicas[0]).set("copied", "no")


def test_the_sentinels_replace_a_killed_primary_and_clients_find_the_new_one(cluster):
    watchers = [("127.0.0.1", watcher.port) for watcher in cluster.sentinels]
    sentinel = redis.Sentinel(watchers, sentinel_kwargs={"password": cluster.password}, password=cluster.password)
    first = cluster.leader()
    assert sentinel.discover_master(PRIMARY) == ("127.0.0.1", first.port)
    write_and_replicate(first, "before", "the failover")
    first.kill()
    second = cluster.leader(timeout_s=30)
    assert second is not first
    assert sentinel.master_for(PRIMARY, decode_responses=True).get("before") == "the failover"
    first.restart()
    assert client_of(first).role()[0] == "slave"
    until(lambda: client_of(first).get("before") == "the failover")


def test_a_paused_primary_is_replaced_and_becomes_a_replica_after_it_is_resumed(cluster):
    first = cluster.leader()
    write_and_replicate(first, "copied", "before")
    first.pause()
    second = cluster.leader(timeout_s=60)
    assert second is not first
    assert client_of(second).get("copied") == "before"
    client_of(second).set("copied", "meanwhile")
    first.resume()
    until(lambda: follows_and_has(first, "copied", "meanwhile"))


def follows_and_has(node, key, value):
    # A node that becomes a replica disconnects its clients.
    with contextlib.suppress(redis.ConnectionError, redis.TimeoutError):
        return client_of(node).role()[0] == "slave" and client_of(node).get(key) == value
    return False


def test_a_sentinel_can_be_killed_and_restarted(cluster):
    assert [node.name for node in cluster.sentinels] == ["sentinel-0", "sentinel-1", "sentinel-2"]
    sentinel = cluster.sentinels[0]
    sentinel.kill()
    assert cluster.leader().state == "running", "two sentinels must be enough to find the primary"
    sentinel.restart()
    assert sentinel.state == "running"


def test_a_sentinel_client_finds_the_primary(cluster):
    options = {"password": cluster.password, "socket_timeout": 60}
    sentinel = redis.Sentinel(cluster.sentinel_addresses, sentinel_kwargs=options, **options)
    until(
        lambda: sentinel.discover_master(cluster.primary_name) == ("127.0.0.1", cluster.leader(timeout_s=60).port),
        errors=(redis.ConnectionError,),
    )
