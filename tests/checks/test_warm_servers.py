"""A check gets the previous check's servers only if they are healthy and empty, and no server outlives its use."""

from __future__ import annotations

import contextlib

import pytest

from labsupport.checks import lanes, warm_servers
from labsupport.checks.run import Decided
from labsupport.checks.warm_servers import WarmServers
from labsupport.errors import ServiceError
from labsupport.node.verdict import Outcome
from labsupport.observe.child.failures import Interrupted, Stuck
from labsupport.services import Cassandra, Redis, running_services
from labsupport.services.cassandra import open_session
from labsupport.services.lifecycle import base
from tests.support.waiting import until


@pytest.fixture
def pool(monkeypatch):
    monkeypatch.setattr(lanes, "SPARE_MEMORY_MB", 0)
    with WarmServers() as pool:
        yield pool


@pytest.fixture
def resets(monkeypatch):
    """Let the pool keep Redis, which starts quickly, and return the list of the servers that it has reset."""
    servers = []
    monkeypatch.setitem(warm_servers._RESETS, "Redis", servers.append)
    return servers


@contextlib.contextmanager
def check_with(pool, kind=Redis):
    with pool.for_check() as lend, lend(kind) as server:
        yield server


def server_of_a_check(pool):
    with check_with(pool) as server:
        return server


def test_the_next_check_gets_the_same_server_after_a_reset(pool, resets):
    first = server_of_a_check(pool)
    assert server_of_a_check(pool) is first and resets == [first]
    pool.clear()
    assert first not in running_services()


def test_a_server_is_lent_only_once_in_a_check_and_only_the_last_check_keeps_its_servers(pool, resets):
    with pool.for_check() as lend:
        with lend(Redis) as first:
            pass
        with lend(Redis) as second:
            assert second is not first
    kept = server_of_a_check(pool)
    assert {first, second} & set(running_services()) == {kept}
    with pool.for_check():
        pass
    assert kept not in running_services()


def test_a_partial_check_keeps_the_servers_of_the_other_lanes(pool, resets):
    with pool.for_check() as lend, lend(Redis) as first, lend(Redis) as second:
        pass
    with pool.for_check(is_partial=True) as lend, lend(Redis):
        pass
    assert {first, second} <= set(running_services())
    with pool.for_check(is_partial=True):
        pass
    assert not {first, second} & set(running_services())


@pytest.mark.long
def test_a_kept_schema_is_emptied_and_is_dropped_once_it_has_changed(pool, monkeypatch):
    monkeypatch.setattr(warm_servers, "RESET_TIMEOUT_S", 120.0)
    with check_with(pool, Cassandra) as first, (session := open_session(first.url)).cluster:
        session.execute("CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        session.execute("CREATE TABLE shop.items (name text PRIMARY KEY)")
        warm_servers.keep_schema(first, session)
        session.execute("INSERT INTO shop.items (name) VALUES ('book')")
    with check_with(pool, Cassandra) as second, (session := open_session(second.url)).cluster:
        assert not session.execute("SELECT name FROM shop.items").all()
        session.execute("ALTER TABLE shop.items ADD price int")
    with check_with(pool, Cassandra) as third, (session := open_session(third.url)).cluster:
        assert third is first and "shop" not in session.cluster.metadata.keyspaces


def test_a_server_without_a_reset_is_not_kept(pool):
    assert server_of_a_check(pool) not in running_services()


@pytest.mark.parametrize("fault", ["killed", "stopped", "too large", "little memory", "reset fails"])
def test_a_server_that_cannot_be_kept_is_replaced(pool, resets, monkeypatch, fault):
    if fault == "too large":
        monkeypatch.setattr(warm_servers, "MAX_SIZE_MB", 0)
    if fault == "little memory":
        monkeypatch.setattr(lanes, "SPARE_MEMORY_MB", 10**9)
    if fault == "reset fails":
        monkeypatch.setitem(warm_servers._RESETS, "Redis", lambda server: 1 / 0)
    first = server_of_a_check(pool)
    if fault == "killed":
        first.nodes[0].kill()
    if fault == "stopped":
        first.stop()
    assert server_of_a_check(pool) is not first
    assert first not in running_services()


@pytest.mark.parametrize(
    ("error", "is_kept"),
    [
        (Decided(Outcome.FAIL, "a job was lost"), True),
        (Stuck("the answer made no progress"), True),
        (Interrupted(), True),
        (Decided(Outcome.UNKNOWN, "the server did not respond"), False),
        (ServiceError("The server did not respond."), False),
        (TimeoutError(), False),
    ],
    ids=["fail", "stuck", "interrupted", "unknown", "service error", "timeout"],
)
def test_a_server_is_not_kept_after_an_error_that_it_may_have_caused(pool, resets, error, is_kept):
    with pytest.raises(type(error)), check_with(pool) as server:
        raise error
    assert (server in running_services()) == is_kept


def test_an_idle_server_is_stopped_after_the_timeout(pool, resets, monkeypatch):
    monkeypatch.setattr(warm_servers, "IDLE_TIMEOUT_S", 0.01)
    server = server_of_a_check(pool)
    until(lambda: server not in running_services(), "the idle server to stop")


def test_an_external_server_is_never_lent_or_reset(pool, resets, monkeypatch):
    with Redis() as external:
        monkeypatch.setenv("LAB_REDIS_URL", external.url)
        for _ in range(2):
            with check_with(pool) as server:
                assert server.port != external.port
        assert external not in resets


def test_rerunning_the_cell_does_not_stop_a_kept_server(pool, resets, monkeypatch):
    monkeypatch.setattr(base, "this_run", lambda: ("check-cell", 1))
    first = server_of_a_check(pool)
    monkeypatch.setattr(base, "this_run", lambda: ("check-cell", 2))
    with Redis():
        assert first in running_services()
