"""Redis Cluster: where a key is stored, and what happens when its primary is unreachable."""

from __future__ import annotations

import pytest
import redis

from labsupport import LearnerError, RedisCluster, ServiceError
from tests.support.waiting import until

# On a busy machine, the nodes can briefly consider each other to have failed.
CLUSTER_DOWN = (redis.exceptions.ClusterDownError,)


@pytest.fixture(scope="module")
def cluster():
    with RedisCluster(partitions=True) as service:
        yield service


def client_of(node):
    return redis.Redis.from_url(node.url, decode_responses=True, socket_timeout=60)


def states(cluster):
    return {client_of(node).cluster("INFO")["cluster_state"] for node in cluster.nodes}


def test_a_cluster_client_stores_each_key_on_its_owner(cluster):
    keys = [f"key {number}" for number in range(20)]
    assert {cluster.owner_of(key) for key in keys} == set(cluster.nodes)
    client = until(
        lambda: redis.RedisCluster.from_url(cluster.url, socket_timeout=60),
        errors=(redis.exceptions.RedisClusterException,),
    )
    for key in keys:
        until(lambda key=key: client.set(key, key), errors=CLUSTER_DOWN)
        assert until(lambda key=key: client_of(cluster.owner_of(key)).get(key), errors=CLUSTER_DOWN) == key


def test_another_node_redirects_the_client(cluster):
    other = next(node for node in cluster.nodes if node is not cluster.owner_of("here"))
    with pytest.raises(redis.exceptions.MovedError) as caught:
        until(lambda: client_of(other).get("here"), errors=CLUSTER_DOWN)
    assert caught.value.port == cluster.owner_of("here").port


def test_a_restarted_node_still_has_its_keys(cluster):
    owner = cluster.owner_of("durable")
    until(lambda: client_of(owner).set("durable", "yes"), errors=CLUSTER_DOWN)
    owner.kill()
    owner.restart()
    assert until(lambda: client_of(owner).get("durable"), errors=CLUSTER_DOWN) == "yes"


def test_a_partition_stops_both_sides_until_it_heals(cluster):
    cluster.partition([[cluster.nodes[0]]])
    until(lambda: states(cluster) == {"fail"})
    cluster.heal()
    until(lambda: states(cluster) == {"ok"})


def test_a_cluster_has_no_leader_and_needs_at_least_three_primaries(cluster):
    with pytest.raises(ServiceError, match="no leader"):
        cluster.leader()
    with pytest.raises(LearnerError, match="at least 3"):
        RedisCluster(nodes=2)
