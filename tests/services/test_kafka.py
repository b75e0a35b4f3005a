"""Test the Kafka service through the client library that the lessons use."""

from __future__ import annotations

import contextlib
import json
import re
import subprocess
import sys
import time

import pytest
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient

from labsupport.errors import LearnerError, ServiceError
from labsupport.notebook import outages
from labsupport.services import Kafka
from labsupport.services.kafka import FEATURES
from labsupport.services.probes import NotYet, kafka
from tests.services.owners import joined, listeners_of
from tests.support.waiting import until

REFUSED = (KafkaError.NOT_ENOUGH_REPLICAS, KafkaError.NOT_ENOUGH_REPLICAS_AFTER_APPEND, KafkaError._MSG_TIMED_OUT)


def create(service, topic, **settings):
    """Create a topic with one partition that is replicated to every broker, and return its name."""
    service.create_topic(topic, **settings)
    return topic


def in_sync(service, topic):
    """Return the in-sync replicas of the topic's partition, according to its leader."""
    leader = service.leader_of(topic, timeout_s=60)
    admin = AdminClient({**service.options, "bootstrap.servers": f"127.0.0.1:{leader.port}"})
    return [
        service.nodes[number - 1] for number in admin.list_topics(topic, timeout=30).topics[topic].partitions[0].isrs
    ]


def producer_of(service, **settings):
    return Producer(
        {**service.options, "linger.ms": 0, "message.timeout.ms": 60_000}
        | {name.replace("_", "."): value for name, value in settings.items()}
    )


def deliver(producer, topic, *values):
    """Send the values and wait for their delivery reports. Raise the first error."""
    errors = []
    for value in values:
        producer.produce(topic, value.encode(), on_delivery=lambda error, _message: errors.append(error))
    assert producer.flush(90) == 0
    if any(errors):
        raise KafkaException(next(filter(None, errors)))


def produce(service, topic, *values, **settings):
    deliver(producer_of(service, **settings), topic, *values)


@contextlib.contextmanager
def reading(service, topic, **settings):
    consumer = Consumer(
        {**service.options, "group.id": "tests", "enable.auto.commit": False}
        | {name.replace("_", "."): value for name, value in settings.items()}
    )
    consumer.assign([TopicPartition(topic, 0, 0)])
    try:
        yield consumer
    finally:
        consumer.close()


def consume(service, topic, count, **settings):
    """Return the first `count` values of a topic."""
    values = []
    with reading(service, topic, **settings) as consumer:
        until(lambda: len(values) >= count or _take(consumer, values, count))
    return values


def _take(consumer, values, count):
    values += [m.value().decode() for m in consumer.consume(count - len(values), 0.5) if not m.error()]
    return len(values) >= count


@pytest.fixture(scope="module")
def single():
    with Kafka() as service:
        yield service


@pytest.fixture(scope="module")
def cluster():
    with Kafka(nodes=3) as service:
        yield service


def test_a_started_server_is_ready_and_empty(single):
    assert single.bootstrap_servers == f"127.0.0.1:{single.port}"
    admin = AdminClient({"bootstrap.servers": single.bootstrap_servers})
    assert list(admin.list_topics(timeout=30).topics) == []
    assert single.leader() is single.nodes[0]


@pytest.mark.long
def test_acknowledged_writes_survive_a_kill_and_a_restart(single):
    topic = create(single, "kept")
    produce(single, topic, *map(str, range(20)))
    port = single.port
    single.nodes[0].kill()
    single.nodes[0].restart()
    assert single.port == port
    assert consume(single, topic, 20) == [str(number) for number in range(20)]


def test_an_external_server_is_used_and_never_killed(single, monkeypatch):
    monkeypatch.setenv("LAB_KAFKA_URL", single.url)
    with Kafka() as other:
        assert other.url == single.url
        with pytest.raises(ServiceError, match="did not start this"):
            other.nodes[0].kill()
    assert single.nodes[0].state == "running"


def test_creating_an_existing_topic_keeps_its_records(single):
    produce(single, create(single, "twice"), "one")
    assert consume(single, create(single, "twice"), 1) == ["one"]


def test_a_topic_that_does_not_exist_has_no_leader(single):
    with pytest.raises(ServiceError, match="for a leader"):
        single.leader_of("nobody-made-this", timeout_s=0.3)


def test_a_read_committed_consumer_skips_an_aborted_transaction(single):
    topic = create(single, "transactions")
    producer = Producer({**single.options, "transactional.id": "t"})
    producer.init_transactions(60)
    for value, end in ("no", producer.abort_transaction), ("yes", producer.commit_transaction):
        producer.begin_transaction()
        producer.produce(topic, value.encode())
        producer.flush(30)
        end(60)
    assert consume(single, topic, 1, isolation_level="read_committed") == ["yes"]


def test_a_paused_broker_responds_after_it_is_resumed(single):
    topic = create(single, "frozen")
    single.nodes[0].pause()
    with pytest.raises(KafkaException) as caught:
        produce(single, topic, "in vain", message_timeout_ms=1000)
    assert caught.value.args[0].code() == KafkaError._MSG_TIMED_OUT
    shown = outages.advice(caught.value, [single], {"kafka": single})
    assert "Kafka is paused" in shown and "kafka.nodes[0].resume()" in shown
    single.nodes[0].resume()
    produce(single, topic, "at last")


def test_a_new_cluster_has_the_same_features_as_one_formatted_by_kafkas_storage_tool(single, tmp_path):
    settings = single._directory / "kafka-0" / "server.properties"
    elsewhere = tmp_path / "server.properties"
    elsewhere.write_text(re.sub("(?m)^log.dirs=.*", f"log.dirs={tmp_path}/data", settings.read_text()))
    words = ["format", "--cluster-id", single._cluster, "--config", str(elsewhere)]
    subprocess.run(single._java(tmp_path, "kafka.tools.StorageTool", *words), check=True, capture_output=True)
    assert records(tmp_path / "data" / "bootstrap.checkpoint") == records(FEATURES)


def records(path):
    """Return the records in a file of record batches, without the batch headers that contain timestamps.

    See https://kafka.apache.org/43/implementation/message-format/.
    """
    data, found = path.read_bytes(), []
    while data:
        size = 12 + int.from_bytes(data[8:12], "big")
        found.append(data[57:size])
        data = data[size:]
    return found


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_a_consumer_group_reads_a_topic_with_either_group_protocol(single, protocol):
    topic = create(single, f"shared-{protocol}")
    produce(single, topic, "one", "two")
    settings = {"group.id": f"by-{protocol}", "group.protocol": protocol, "auto.offset.reset": "earliest"}
    values = []
    with contextlib.closing(Consumer({**single.options, **settings})) as consumer:
        consumer.subscribe([topic])
        until(lambda: _take(consumer, values, 2))
    assert values == ["one", "two"]


DIES = """
import json, os, signal, sys, confluent_kafka
consumer = confluent_kafka.Consumer(json.loads(sys.argv[1]))
consumer.subscribe([sys.argv[2]])
while not (message := consumer.poll(1)) or message.error(): pass
os.kill(os.getpid(), signal.SIGKILL)
"""


@pytest.mark.long
def test_the_new_group_protocol_detects_a_crashed_consumer_before_the_default_timeout(single):
    topic = create(single, "inherited")
    produce(single, topic, "one")
    group = {"group.id": "heirs", "group.protocol": "consumer", "auto.offset.reset": "earliest"}
    settings = {**single.options, **group}
    subprocess.run([sys.executable, "-c", DIES, json.dumps(settings), topic], check=False)
    died, values = time.monotonic(), []
    with contextlib.closing(Consumer(settings)) as consumer:
        consumer.subscribe([topic])
        until(lambda: _take(consumer, values, 1))
    assert time.monotonic() - died < 45, "Kafka's default session timeout is 45 s"


def test_the_service_listens_only_on_the_loopback_interface(cluster):
    listeners = listeners_of(cluster._directory)
    assert len(listeners) >= 6 and all(each.startswith("127.0.0.1:") for each in listeners), listeners


@pytest.mark.long
def test_a_killed_partition_leader_is_replaced_and_nothing_is_lost(cluster):
    topic = create(cluster, "orders")
    produce(cluster, topic, "before", acks="all")
    first = cluster.leader_of(topic)
    first.kill()
    second = cluster.leader_of(topic, timeout_s=60)
    assert second is not first
    produce(cluster, topic, "meanwhile", acks="all")
    first.restart()
    until(lambda: first in in_sync(cluster, topic))
    assert consume(cluster, topic, 2) == ["before", "meanwhile"]


@pytest.mark.long
def test_a_paused_partition_leader_is_replaced_and_nothing_is_lost(cluster):
    topic = create(cluster, "cold")
    produce(cluster, topic, "before", acks="all")
    first = cluster.leader_of(topic)
    first.pause()
    assert cluster.leader_of(topic, timeout_s=60) is not first
    produce(cluster, topic, "meanwhile", acks="all")
    first.resume()
    until(lambda: first in in_sync(cluster, topic))
    assert consume(cluster, topic, 2) == ["before", "meanwhile"]


@pytest.mark.long
def test_a_write_with_acks_all_is_rejected_with_too_few_in_sync_replicas(cluster):
    topic = create(cluster, "careful", min_insync_replicas="3")
    victim = next(node for node in cluster.nodes if node is not cluster.leader_of(topic))
    victim.kill()
    until(lambda: victim not in in_sync(cluster, topic))
    with pytest.raises(KafkaException) as caught:
        produce(cluster, topic, "refused", acks="all", message_timeout_ms=2000, retries=0)
    assert caught.value.args[0].code() in REFUSED
    produce(cluster, topic, "taken", acks="1")
    victim.restart()


@pytest.mark.long
def test_without_a_majority_there_is_no_leader_but_a_node_can_restart(cluster):
    for node in cluster.nodes:
        node.kill()
    with pytest.raises(ServiceError, match="for a leader"):
        cluster.leader_of("orders", timeout_s=0.3)
    # This restart must return although the node cannot elect a leader without a majority.
    cluster.nodes[2].restart()
    cluster.nodes[0].restart()
    cluster.nodes[1].restart()
    assert consume(cluster, "orders", 2) == ["before", "meanwhile"]


@pytest.fixture(scope="module")
def parted():
    with Kafka(nodes=3, partitions=True) as service:
        yield service


def known(nodes, topic):
    """Return the distinct (epoch, broker ID) pairs that the given brokers report for the topic's leader."""
    return {kafka.metadata(node.port, topic, timeout_s=10)[1][0] for node in nodes}


@pytest.mark.long
def test_a_write_that_only_an_isolated_leader_acknowledged_is_lost_when_the_partition_heals(parted):
    topic = create(parted, "parted")
    acks_one_producer = producer_of(parted, acks="1", retries=0)
    deliver(acks_one_producer, topic, "first")
    # Once this write is acknowledged, all replicas also have the first record.
    produce(parted, topic, "before", acks="all")
    first = parted.leader_of(topic)
    parted.partition([[first]])
    # This write must follow immediately, because another broker becomes the leader after 3 s.
    deliver(acks_one_producer, topic, "acknowledged by one")
    until(lambda: parted.leader_of(topic, timeout_s=60) is not first)
    others = ",".join(f"127.0.0.1:{node.port}" for node in parted.nodes if node is not first)
    produce(parted, topic, "during", acks="all", bootstrap_servers=others)
    parted.heal()
    until(lambda: len(in_sync(parted, topic)) == 3)
    produce(parted, topic, "after", acks="all")
    assert consume(parted, topic, 4) == ["first", "before", "during", "after"]


@pytest.mark.long
def test_a_leader_is_reported_only_once_every_broker_on_its_side_knows_it(parted):
    topic = create(parted, "told")
    first, before = parted.leader_of(topic), known(parted.nodes, topic)
    parted.partition([[first]])
    until(lambda: parted.leader_of(topic, timeout_s=60) is not first)
    assert not before & known([node for node in parted.nodes if node is not first], topic)
    assert before == known([first], topic)
    parted.heal()
    parted.leader_of(topic, timeout_s=60)
    assert not before & known(parted.nodes, topic)


@pytest.mark.long
def test_brokers_and_controllers_reconnect_through_the_relay(parted):
    relay = parted._between
    relay.call(lambda: [link.reset() for link in list(relay.links)])
    # Creating a topic involves every broker. It can fail until each broker has reconnected to the controller.
    until(lambda: create(parted, f"again-{time.monotonic_ns()}"), errors=(KafkaException,))
    assert joined(node.pid for node in parted.nodes) == set()


def test_a_gauge_measures_a_groups_lag_in_each_partition(single):
    single.create_topic("gauged", 2)
    producer = Producer(single.options)
    for number in range(5):
        producer.produce("gauged", b"one", partition=number % 2)
    assert producer.flush(60) == 0
    gauge = single.gauge("gauged", group="billing")
    until(lambda: gauge() == {"partition 0: lag": 3, "partition 1: lag": 2}, errors=(NotYet,))
    consumer = Consumer({**single.options, "group.id": "billing"})
    consumer.commit(offsets=[TopicPartition("gauged", 0, 2)], asynchronous=False)
    consumer.close()
    until(lambda: gauge() == {"partition 0: lag": 1, "partition 1: lag": 2}, errors=(NotYet,))
    with pytest.raises(LearnerError, match="consumer group"):
        single.gauge("gauged")


@pytest.mark.long
def test_a_killed_controller_is_replaced_and_leaves_the_in_sync_replicas(cluster):
    cluster.create_topic("synced")
    until(lambda: cluster.in_sync("synced") == cluster.nodes, errors=(ServiceError,))
    controller = cluster.leader(timeout_s=60)
    until(lambda: [one.role for one in cluster.vitals().values()].count("follower") == 2)
    controller.kill()
    survivors = [node for node in cluster.nodes if node is not controller]
    assert cluster.leader(timeout_s=60) in survivors
    until(lambda: cluster.in_sync("synced") == survivors, errors=(ServiceError,))
    controller.restart()
    until(lambda: cluster.in_sync("synced") == cluster.nodes, errors=(ServiceError,))
