"""Test with real brokers that a Kafka client makes all of its connections through its proxy."""

from __future__ import annotations

import logging
import re
import struct

import pytest
from confluent_kafka import Consumer, ElectionType, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from labsupport.services import Kafka, Proxy
from tests.support.waiting import LIMIT_S, until

pytestmark = pytest.mark.filterwarnings("error:Clients can bypass")
SILENCE_S = 1.0  # A slow machine can hide a late acknowledgement, but cannot cause a failure.


class Dialed(logging.Handler):
    """The ports to which clients with `options` have tried to connect, according to their own debug log."""

    def __init__(self, bootstrap_servers):
        super().__init__()
        self.ports = set()
        logger = logging.Logger("kafka client")
        logger.addHandler(self)
        self.options = {"bootstrap.servers": bootstrap_servers, "debug": "broker", "logger": logger}

    def emit(self, record):
        self.ports.update(map(int, re.findall(r"Connecting to ipv4#[\d.]+:(\d+)", record.getMessage())))

    def assert_none_of(self, kafka):
        assert self.ports
        assert not self.ports & {node.port for node in kafka.nodes}


def write(producer, topic, value=b"order", partition=0, timeout_s=LIMIT_S):
    """Return whether a write is acknowledged in time."""
    errors = []
    producer.produce(topic, value, partition=partition, on_delivery=lambda error, _: errors.append(error))
    producer.flush(timeout_s)
    return errors == [None]


def read(consumer):
    return until(lambda: consumer.poll(0.2), holds=lambda message: message is not None and not message.error()).value()


def use_every_client(kafka, protocol):
    """Create a topic, write in a transaction and read in a consumer group, all through a proxy."""
    topic = f"orders-{protocol}"
    # The record contains the broker's encoded address, and spans many of the proxy's chunks.
    value = (b"\n127.0.0.1" + struct.pack(">i", kafka.port)) * 20_000
    with Proxy(kafka.url) as proxy:
        dialed = Dialed(f"127.0.0.1:{proxy.port}")
        with AdminClient(dialed.options) as admin:
            admin.create_topics([NewTopic(topic, 1)], operation_timeout=60)[topic].result()
            dialed.ports.update(node.port for node in admin.describe_cluster(request_timeout=60).result().nodes)
            admin.poll(0)
        kafka.leader_of(topic, timeout_s=LIMIT_S)
        with Producer({**dialed.options, "transactional.id": topic}) as producer:
            producer.init_transactions(LIMIT_S)
            producer.begin_transaction()
            assert write(producer, topic, value)
            producer.commit_transaction(LIMIT_S)
        group = {"group.id": topic, "group.protocol": protocol, "auto.offset.reset": "earliest"}
        with Consumer(dialed.options | group) as consumer:
            consumer.subscribe([topic])
            assert read(consumer) == value
            assert consumer.commit(asynchronous=False)[0].error is None
        dialed.assert_none_of(kafka)
        assert min(proxy.bytes.values()) > len(value)


@pytest.fixture(scope="module")
def single():
    with Kafka().start(external=False) as kafka:
        yield kafka


@pytest.fixture(scope="module")
def cluster():
    with Kafka(nodes=3).start(external=False) as kafka:
        yield kafka


def test_a_blackhole_stops_only_the_producer_behind_that_proxy(single):
    single.create_topic("orders")
    with Proxy(single.url) as proxy, Proxy(single.url) as other_proxy:
        blocked, other, direct = (
            Producer({"bootstrap.servers": f"127.0.0.1:{each.port}", "log_level": 0})
            for each in (proxy, other_proxy, single)
        )
        assert all(write(producer, "orders") for producer in (blocked, other, direct))
        proxy.blackhole()
        assert not write(blocked, "orders", timeout_s=SILENCE_S)
        assert write(other, "orders") and write(direct, "orders")
        assert blocked.flush(0) == 1
        proxy.heal()
        assert blocked.flush(LIMIT_S) == 0


def test_the_proxy_is_advertised_however_the_broker_is_named(single):
    with Proxy(single) as inner:
        not_known_as_kafka = f"127.0.0.1:{inner.port}"
        for target in (
            single,
            single.nodes[0],
            single.bootstrap_servers,
            f"localhost:{single.port}",
            not_known_as_kafka,
        ):
            with Proxy(target) as proxy, AdminClient(Dialed(f"127.0.0.1:{proxy.port}").options) as admin:
                (broker,) = admin.list_topics(timeout=LIMIT_S).brokers.values()
                assert (broker.host, broker.port) in proxy._routes.values()


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_admin_transactions_and_groups_stay_behind_the_proxy(single, protocol):
    use_every_client(single, protocol)


@pytest.mark.long
@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_admin_transactions_and_groups_stay_behind_the_proxy_of_a_cluster(cluster, protocol):
    use_every_client(cluster, protocol)


@pytest.mark.long
def test_the_java_client_stays_behind_the_proxy(cluster, capsys):
    cluster.create_topic("java")
    with Consumer({**cluster.options, "group.id": "java", "auto.offset.reset": "earliest"}) as consumer:
        consumer.subscribe(["java"])
        assert write(Producer(cluster.options), "java") and read(consumer)
    with Proxy(cluster.bootstrap_servers) as proxy:
        cluster.cli(f"kafka-consumer-groups.sh --bootstrap-server {proxy.url} --describe --group java --state")
    coordinator = re.search(r"java\s+(127\.0\.0\.1:\d+)", capsys.readouterr().out)[1]
    assert coordinator in proxy.url.split(",")


@pytest.mark.long
def test_clients_stay_behind_the_proxy_after_a_crash_a_restart_and_a_handover(cluster):
    cluster.create_topic("moving")
    leader = cluster.leader_of("moving")
    with Proxy(leader.url) as proxy, AdminClient(cluster.options) as admin:
        dialed = Dialed(f"127.0.0.1:{proxy.port}")
        producer = Producer({**dialed.options, "enable.idempotence": True})

        def hand_back():
            # The former leader keeps running, so it names the new one in its Produce and Fetch responses.
            until(lambda: leader in cluster.in_sync("moving"))
            admin.elect_leaders(ElectionType.PREFERRED, [TopicPartition("moving", 0)]).result()
            until(lambda: cluster.leader_of("moving", timeout_s=LIMIT_S) is leader)

        with Consumer({**dialed.options, "group.id": "moving", "enable.auto.commit": False}) as consumer:
            consumer.assign([TopicPartition("moving", 0, 0)])
            for change in (proxy.heal, leader.kill, leader.restart, hand_back):
                change()
                assert write(producer, "moving", b"before")
                assert read(consumer) == b"before"
                proxy.blackhole()
                assert not write(producer, "moving", b"during", timeout_s=SILENCE_S)
                proxy.heal()
                assert producer.flush(LIMIT_S) == 0
                assert read(consumer) == b"during"
        dialed.assert_none_of(cluster)
        assert len(dialed.ports) > 1
