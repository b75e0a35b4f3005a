"""Test the Cassandra service through the client library that the lessons use."""

from __future__ import annotations

import pytest

from labsupport.notebook import outages
from labsupport.services import Cassandra
from labsupport.services.cassandra import open_session
from tests.services.owners import listeners_of


@pytest.fixture(scope="module")
def service():
    with Cassandra() as service:
        yield service


@pytest.fixture
def table(service):
    client = open_session(service.url)
    replication = "{'class': 'SimpleStrategy', 'replication_factor': 1}"
    client.execute(f"CREATE KEYSPACE IF NOT EXISTS shop WITH replication = {replication}")
    client.execute("CREATE TABLE IF NOT EXISTS shop.stock (k text PRIMARY KEY, v text)")
    client.cluster.shutdown()
    return "shop.stock"


@pytest.mark.long
def test_only_the_first_of_two_conditional_inserts_is_applied(service, table):
    client = open_session(service.url)
    tries = [f"INSERT INTO {table} (k, v) VALUES ('lock', '{who}') IF NOT EXISTS" for who in "ab"]
    assert [client.execute(each).one().applied for each in tries] == [True, False]
    client.cluster.shutdown()


@pytest.mark.long
def test_acknowledged_writes_survive_a_kill_and_a_restart(service, table):
    client = open_session(service.url)
    client.execute(f"INSERT INTO {table} (k, v) VALUES ('a', '1')")
    service.nodes[0].kill()
    # The driver has several exception classes for a lost connection.
    with pytest.raises(Exception) as caught:
        client.execute(f"SELECT v FROM {table}")
    shown = outages.advice(caught.value, [service], {"store": service})
    assert "Cassandra is not running" in shown and "store.nodes[0].restart()" in shown
    client.cluster.shutdown()
    service.nodes[0].restart(timeout_s=300)  # The restart competes with other tests for the processor.
    client = open_session(service.url)
    assert client.execute(f"SELECT v FROM {table} WHERE k = 'a'").one().v == "1"
    client.cluster.shutdown()


def test_the_service_listens_only_on_the_loopback_interface(service):
    listeners = listeners_of(service._directory)
    assert len(listeners) >= 2 and all(each.startswith("127.0.0.1:") for each in listeners), listeners


def test_an_external_server_is_used(service, monkeypatch):
    monkeypatch.setenv("LAB_CASSANDRA_URL", service.url)
    with Cassandra() as other:
        assert other.url == service.url
