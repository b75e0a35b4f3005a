"""Test the controls of a running cluster: disk loss, one-way partitions, `calm` and the `Panel`."""

from __future__ import annotations

import sys

import pytest

from labsupport import Cluster, Crash, Faults, Panel, ServiceError
from tests.cluster.nodes import Everything
from tests.support.waiting import LIMIT_S, until


@pytest.fixture(scope="module")
def shared_cluster():
    with Cluster(Everything, nodes=2, together=False, start_s=LIMIT_S) as cluster:
        yield cluster
    assert not cluster.running


@pytest.fixture
def cluster(shared_cluster):
    yield shared_cluster
    shared_cluster.calm()


def count(cluster, name):
    return cluster.client().rpc(name, {"type": "count"}, LIMIT_S)


def test_a_killed_node_keeps_its_disk_unless_told_to_lose_it(cluster):
    cluster.kill("n1")
    cluster.restart("n1")
    assert count(cluster, "n1")["lives"] > 1
    cluster.kill("n1", lose_disk=True)
    cluster.restart("n1")
    assert count(cluster, "n1")["lives"] == 1


def test_a_planned_crash_can_erase_the_disk():
    with Cluster(Everything, nodes=1, faults=Faults(plan=[Crash("n1", at_s=0, lose_disk=True)])) as cluster:
        until(lambda: len(cluster.trace().notes("alive")) == 2, "the restart")
        assert [note["life"] for note in cluster.trace().notes("alive")] == [1, 1]


def test_a_one_way_partition_lasts_until_calm_is_called(cluster):
    cluster.partition(groups={("n2", "n1")})
    assert cluster.cuts == {("n2", "n1")}
    cluster.client().ask("n1", {"type": "ask", "number": 4, "to": "n2"})
    losses = until(lambda: [event for event in cluster.trace().of_kind("lose") if event.label == "partition"])
    assert [(event.peer, event.body["type"]) for event in losses] == [("n2", "answer")]
    cluster.pause("n2")
    cluster.calm()
    assert (cluster.cuts, cluster.state("n2")) == (frozenset(), "running")


def test_a_client_sends_without_waiting_and_counts_late_responses(cluster):
    client = cluster.client()
    cluster.pause("n2")
    client.send("n2", {"type": "tick", "number": 77})
    with pytest.raises(TimeoutError):
        client.rpc("n2", {"type": "count"}, timeout_s=0.01)
    cluster.resume("n2")
    until(lambda: client.late == 1, "the late response")
    assert 77 in count(cluster, "n2")["got"]


def test_the_history_contains_the_operations_that_clients_recorded(cluster):
    client = cluster.client()
    client.returned(client.call("read", key="x"), 5)
    assert [operation.text for operation in cluster.history()] == ["read(x) -> 5"]


def test_a_node_that_does_not_respond_within_start_s_is_reported():
    with pytest.raises(ServiceError, match=r"n1 did not respond to init within 0\.2 s"):
        Cluster([sys.executable, "-c", "import sys; sys.stdin.read()"], nodes=1, start_s=0.2).start()


def test_a_panel_shows_and_controls_a_cluster(cluster):
    panel = Panel(cluster)
    until(lambda: [row.role for row in panel.rows()] == ["alive", "alive"], "the nodes' notes")
    assert f"process {cluster.pid('n1')}" in panel.text()
    panel.order("kill", "n2")
    until(lambda: panel.notes == ["kill n2: done"], "the kill")
    assert [row.state for row in panel.rows()] == ["running", "stopped"]
    panel.close()
    cluster.restart("n2")
