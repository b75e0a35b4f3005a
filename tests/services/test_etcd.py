"""Test the operations and failures of etcd that the lessons use."""

from __future__ import annotations

import base64

import pytest

from labsupport.errors import ServiceError
from labsupport.services import Etcd
from labsupport.services.probes import NotYet, http
from tests.support.waiting import until


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def put(node, key, value):
    return http.request(node.port, "/v3/kv/put", {"key": encoded(key), "value": encoded(value)}, timeout_s=5)


def get(node, key):
    found = http.request(node.port, "/v3/kv/range", {"key": encoded(key)}, timeout_s=5).get("kvs", [])
    return base64.b64decode(found[0]["value"]).decode() if found else None


@pytest.fixture(scope="module")
def single():
    with Etcd() as service:
        yield service


@pytest.fixture(scope="module")
def cluster():
    with Etcd(nodes=3) as service:
        yield service


def test_a_started_server_is_ready_and_has_an_empty_history():
    with Etcd() as service:
        assert service.url == f"http://127.0.0.1:{service.port}"
        assert put(service, "first", "1")["header"]["revision"] == "2", "an empty etcd is at revision 1"
        assert get(service, "first") == "1"


def test_acknowledged_writes_survive_a_kill_and_a_restart():
    with Etcd() as service:
        port = service.port
        for number in range(20):
            put(service, f"key/{number}", "kept")
        service.nodes[0].kill()
        service.nodes[0].restart()
        assert (service.port, get(service, "key/19")) == (port, "kept")


def test_a_paused_member_responds_after_it_is_resumed(single):
    node = single.nodes[0]
    node.pause()
    assert node.state == "paused"
    with pytest.raises(TimeoutError):
        http.request(node.port, "/version", timeout_s=0.2)
    node.resume()
    assert put(single, "after", "all")


def test_a_killed_leader_is_replaced_and_nothing_is_lost(cluster):
    put(cluster.nodes[0], "before", "the election")
    first = cluster.leader()
    first.kill()
    second = cluster.leader(timeout_s=30)
    assert second is not first
    assert get(second, "before") == "the election"
    put(second, "meanwhile", "without the first")
    first.restart()
    assert until(lambda: get(first, "meanwhile"), errors=(OSError, NotYet)) == "without the first"


def test_a_paused_leader_is_replaced_and_is_no_longer_reported_after_it_resumes(cluster):
    first = cluster.leader()
    first.pause()
    second = cluster.leader(timeout_s=30)
    first.resume()
    assert second is not first
    assert cluster.leader(timeout_s=30) is not first


def test_without_a_majority_there_is_no_leader_but_a_member_can_restart():
    with Etcd(nodes=3) as cluster:
        put(cluster.nodes[0], "kept", "by all")
        for node in cluster.nodes:
            node.kill()
        with pytest.raises(ServiceError, match="for a leader"):
            cluster.leader(timeout_s=0.3)
        # This restart must return although the node cannot serve clients without a majority.
        cluster.nodes[2].restart()
        cluster.nodes[0].restart()
        assert get(cluster.leader(timeout_s=30), "kept") == "by all"


def test_a_terminated_leader_is_replaced(cluster):
    first = cluster.leader()
    first.terminate()
    assert cluster.leader(timeout_s=30) is not first
    first.restart()


def test_five_members_elect_one_leader():
    with Etcd(nodes=5) as cluster:
        assert len(cluster.nodes) == len(set(cluster.urls)) == 5
        assert cluster.leader() in cluster.nodes
