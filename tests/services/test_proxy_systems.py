"""Test for each system that its clients stay behind a proxy, or that the proxy warns. Kafka has its own file."""

from __future__ import annotations

import asyncio
import random
import socket
import struct
import subprocess
import sys
import warnings

import nats
import pytest
import redis

from labsupport import services
from labsupport.services import Nats, Proxy, Redis, RedisCluster
from labsupport.services.network.discovery import systems
from tests.support.waiting import LIMIT_S

pytestmark = pytest.mark.filterwarnings("error:Clients can bypass")


def assert_warns(node, remedy):
    for target in (node, node.url, f"127.0.0.1:{node.port}", f"localhost:{node.port},127.0.0.1:{node.port}"):
        with pytest.warns(RuntimeWarning, match=remedy) as caught, Proxy(target) as proxy:
            proxy.blackhole()
        assert [each.filename for each in caught if each.category is RuntimeWarning] == [__file__]


@pytest.mark.parametrize(("scheme", "port"), [("amqp", 5672), ("gearman", 4730), ("http", 2379), ("other", 0), ("", 0)])
def test_a_url_without_a_port_gets_that_of_its_systems_class(scheme, port):
    assert systems.default_port(scheme) == port


def test_a_proxy_for_a_url_with_a_port_imports_no_other_system():
    code = """
import socket, sys
from labsupport import Proxy
with socket.create_server(("127.0.0.1", 0)) as server, Proxy(f"nats://127.0.0.1:{server.getsockname()[1]}"):
    print(*sys.modules)
"""
    loaded = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout.split()
    assert [name for name in services.SYSTEMS.values() if f"labsupport.services.{name}" in loaded] == ["nats"]


def test_each_of_several_hosts_gets_a_port_of_the_proxy():
    with socket.create_server(("127.0.0.1", 0)) as first, socket.create_server(("127.0.0.1", 0)) as second:
        hosts = ", ".join(f"127.0.0.1:{server.getsockname()[1]}" for server in (first, second))
        with Proxy(hosts) as proxy:
            for server, address in zip((first, second), proxy.url.split(","), strict=True):
                server.settimeout(LIMIT_S)
                with socket.create_connection(tuple(address.split(":")), LIMIT_S) as client, server.accept()[0]:
                    proxy.reset()
                    with pytest.raises(ConnectionResetError):
                        client.recv(1)


@pytest.mark.parametrize("url", ["redis://{0}/0;redis://{1}/1", "postgresql://{0}/lab?host=localhost"])
def test_a_url_with_a_second_address_works_with_a_warning(url):
    with socket.create_server(("127.0.0.1", 0)) as server:
        address = f"127.0.0.1:{server.getsockname()[1]}"
        with pytest.warns(RuntimeWarning, match="second address"), Proxy(url.format(address, address)) as proxy:
            assert proxy.url == url.format(f"127.0.0.1:{proxy.port}", address)


def test_only_the_first_connection_to_an_unknown_broker_needs_api_versions():
    def request(api_key):
        return struct.pack(">ihhih", 10, api_key, 0, api_key, -1)

    def metadata(port):
        return struct.pack(">iiiih9si", 27, 3, 1, 0, 9, b"127.0.0.1", port)

    with socket.create_server(("127.0.0.1", 0)) as server, Proxy(f"127.0.0.1:{server.getsockname()[1]}") as proxy:
        for requests in (request(18) + request(3), request(3)):
            with socket.create_connection(("127.0.0.1", proxy.port), LIMIT_S) as client, client.makefile("rb") as reply:
                client.sendall(requests)
                with server.accept()[0] as connection:
                    connection.recv(len(requests), socket.MSG_WAITALL)
                    connection.sendall(metadata(server.getsockname()[1]))
                assert reply.read() == metadata(proxy.port)


def test_a_proxy_per_node_causes_a_warning_but_a_proxy_per_client_does_not():
    with (
        Nats(nodes=3).start(external=False) as cluster,
        Proxy(cluster.nodes[0]) as used,
        Proxy(f"localhost:{cluster.nodes[0].port}") as of_another_client,
        Proxy(cluster.nodes[1]) as of_another_node,
    ):

        async def connect():
            client = await nats.connect(used.url, connect_timeout=LIMIT_S)
            await client.flush(LIMIT_S)
            await client.close()

        asyncio.run(connect())
        of_another_client.blackhole()
        with pytest.warns(RuntimeWarning, match="different node"):
            of_another_node.blackhole()


def test_an_incomplete_kafka_response_arrives_before_the_end_of_the_stream():
    with (
        socket.create_server(("127.0.0.1", 0)) as server,
        Proxy(f"kafka://127.0.0.1:{server.getsockname()[1]}") as proxy,
        socket.create_connection(("127.0.0.1", proxy.port), LIMIT_S) as client,
        client.makefile("rb") as received,
    ):
        with server.accept()[0] as connection:
            connection.sendall(b"\0\0\1\0half")
        assert received.read() == b"\0\0\1\0half"


@pytest.mark.parametrize("scheme", ["cassandra", "spark"])
def test_the_scheme_identifies_a_server_that_the_course_did_not_start(scheme):
    with socket.create_server(("127.0.0.1", 0)) as server, pytest.warns(RuntimeWarning, match=scheme.title()):
        Proxy(f"{scheme}://127.0.0.1:{server.getsockname()[1]}").close()


def test_a_nats_client_fails_over_to_another_server_through_the_proxy():
    async def fail_over(cluster, proxy):
        reconnected = asyncio.Event()

        async def on_reconnect():
            reconnected.set()

        login = {"user": cluster.user, "password": cluster.password}
        client = await nats.connect(proxy.url, reconnected_cb=on_reconnect, reconnect_time_wait=0.1, **login)
        cluster.nodes[0].kill()
        await asyncio.wait_for(reconnected.wait(), LIMIT_S)
        assert not {server.port for server in client.servers} & {node.port for node in cluster.nodes}
        proxy.blackhole()
        round_trip = asyncio.create_task(client.flush(LIMIT_S))
        await asyncio.wait([round_trip], timeout=0.3)
        assert not round_trip.done()
        proxy.heal()
        await round_trip
        await client.close()

    with Nats(nodes=3).start(external=False) as cluster, Proxy(cluster.url) as proxy:
        asyncio.run(fail_over(cluster, proxy))


def test_a_redis_cluster_causes_a_warning_even_if_another_process_started_it(monkeypatch):
    with RedisCluster().start(external=False) as cluster:
        assert_warns(cluster.nodes[1], "owner_of")
        monkeypatch.setattr(systems, "service_sources", [])
        with Proxy(cluster.url) as proxy, redis.RedisCluster.from_url(proxy.url, socket_timeout=LIMIT_S) as client:
            with pytest.warns(RuntimeWarning, match="owner_of"):
                proxy.blackhole()
            assert client.set("key", "the warning is true")


def test_a_sentinel_causes_a_warning_but_its_primary_does_not(monkeypatch):
    with Redis(nodes=3).start(external=False) as service:
        assert_warns(service.sentinels[0], "leader")
        with Proxy(service.leader()) as proxy, redis.Redis.from_url(proxy.url, socket_timeout=LIMIT_S) as client:
            assert client.ping()
        monkeypatch.setattr(systems, "service_sources", [])
        proxy = Proxy(service.sentinels[0])
        with pytest.warns(RuntimeWarning, match="sentinel"), proxy:
            options = {"password": service.password, "socket_timeout": LIMIT_S}
            redis.Sentinel([("127.0.0.1", proxy.port)], sentinel_kwargs=options).discover_master(service.primary_name)


@pytest.mark.long
def test_spark_causes_a_warning():
    with services.Spark(nodes=1).start(external=False) as spark:
        assert_warns(spark.master, "spark.master")


@pytest.mark.long
def test_running_celery_workers_cause_a_warning_whose_advice_works():
    with (
        Redis().start(external=False) as server,
        Proxy(server) as proxy,
        services.CeleryWorkers(broker=proxy.url, backend=proxy.url, nodes=1) as workers,
    ):
        with redis.Redis.from_url(server.url) as client:
            assert proxy.connections and client.pubsub_numpat()
        for target in (workers, workers.url, workers.nodes[0]):
            with pytest.warns(RuntimeWarning, match="broker="):
                Proxy(target).close()


@pytest.mark.long
def test_a_cassandra_ring_causes_a_warning_whose_advice_works():
    with services.Cassandra(nodes=2).start(external=False) as ring, warnings.catch_warnings():
        assert_warns(ring.nodes[1], "open_session")
        warnings.filterwarnings("ignore", "Clients can bypass")
        with Proxy(ring) as proxy:
            session = services.cassandra.open_session(proxy.url)
            with session.cluster:
                assert {host.endpoint.port for host in session.get_pool_state()} == {proxy.port}


# ---- Each function connects the system's usual client, and sends `value` in a request.


def use_cassandra(service, proxy, value):
    from cassandra.cluster import Cluster

    with Cluster([("127.0.0.1", proxy.port)], connect_timeout=LIMIT_S, control_connection_timeout=LIMIT_S) as cluster:
        cluster.connect().execute("SELECT key FROM system.local WHERE key = %s", [value], timeout=LIMIT_S)


def use_dynamodb(service, proxy, value):
    import boto3

    client = boto3.client("dynamodb", **service.options | {"endpoint_url": proxy.url})
    with pytest.raises(client.exceptions.ResourceNotFoundException):
        client.put_item(TableName="missing", Item={"key": {"S": value}})


def use_etcd(service, proxy, value):
    from labsupport.services.probes import http

    http.request(proxy.port, "/v3/kv/put", {"key": "a2V5", "value": value}, timeout_s=LIMIT_S)


def use_gearman(service, proxy, value):
    import gearman

    client = gearman.GearmanClient([f"127.0.0.1:{proxy.port}"])
    client.submit_job("count", value.encode(), background=True)
    client.shutdown()


def use_postgresql(service, proxy, value):
    import psycopg

    with psycopg.connect(proxy.url) as connection:
        connection.execute("SELECT %s", [value])


def use_rabbitmq(service, proxy, value):
    import pika

    with pika.BlockingConnection(pika.URLParameters(proxy.url)) as connection:
        connection.channel().basic_publish("", "jobs", value)


def use_zookeeper(service, proxy, value):
    from kazoo.client import KazooClient

    client = KazooClient(f"127.0.0.1:{proxy.port}")
    client.start(LIMIT_S)
    client.create("/key", value.encode())
    client.stop()
    client.close()


@pytest.mark.long
@pytest.mark.parametrize(
    ("system", "nodes", "use"),
    [
        ("Cassandra", 1, use_cassandra),
        ("DynamoDB", 1, use_dynamodb),
        ("Etcd", 3, use_etcd),
        ("Gearman", 2, use_gearman),
        ("PostgreSQL", 1, use_postgresql),
        ("RabbitMQ", 1, use_rabbitmq),
        ("ZooKeeper", 3, use_zookeeper),
    ],
)
def test_a_request_passes_through_the_proxy_without_a_warning(system, nodes, use):
    value = random.Random(0).randbytes(20_000).hex()
    with getattr(services, system)(nodes).start(external=False) as service, Proxy(service) as proxy:
        use(service, proxy, value)
    assert proxy.bytes["server"] > 20_000  # Even a client that compresses the value has to send this much.
