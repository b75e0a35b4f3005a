"""Test the operations and failures of RabbitMQ that the lessons use."""

from __future__ import annotations

import socket
from concurrent import futures
from urllib.parse import urlsplit

import pika
import pytest

from labsupport import RabbitMQ
from labsupport.errors import ServiceError
from labsupport.formats import version_numbers
from labsupport.services import erlang
from labsupport.services import rabbitmq as rabbitmq_module
from tests.services.owners import processes_of
from tests.support.waiting import until

PERSISTENT = pika.BasicProperties(delivery_mode=2)
QUORUM = {"x-queue-type": "quorum"}


def channel_to(node):
    channel = pika.BlockingConnection(pika.URLParameters(node.url)).channel()
    channel.confirm_delivery()
    return channel


def fill(channel, queue, count, **arguments):
    channel.queue_declare(queue, durable=True, arguments=arguments or None)
    for number in range(count):
        channel.basic_publish("", queue, str(number).encode(), PERSISTENT, mandatory=True)


@pytest.fixture(scope="module")
def single():
    with RabbitMQ() as service:
        yield service


@pytest.fixture(scope="module")
def cluster():
    with RabbitMQ(nodes=3) as service:
        yield service


def test_a_started_broker_is_ready(single):
    channel = channel_to(single)
    fill(channel, "greetings", 1)
    assert channel.basic_get("greetings", auto_ack=True)[2] == b"0"


def test_a_client_without_the_password_is_rejected(single):
    with pytest.raises(pika.exceptions.AMQPConnectionError):
        pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", single.port))


def test_namespaces_are_isolated_from_each_other(single):
    with single.namespace() as one, single.namespace() as other:
        channel = pika.BlockingConnection(pika.URLParameters(one)).channel()
        channel.confirm_delivery()
        fill(channel, "secrets", 1)
        assert single.queue_depth("secrets", vhost=urlsplit(one).path[1:]) == (1, 0)
        with pytest.raises(pika.exceptions.ChannelClosedByBroker, match="NOT_FOUND"):
            pika.BlockingConnection(pika.URLParameters(other)).channel().queue_declare("secrets", passive=True)
        for place in (urlsplit(one).path, "/%2F"):
            with pytest.raises(pika.exceptions.ProbableAccessDeniedError):
                pika.BlockingConnection(pika.URLParameters(urlsplit(other)._replace(path=place).geturl()))


def test_an_external_broker_cannot_be_inspected(single, monkeypatch):
    monkeypatch.setenv(RabbitMQ.pin.variable, single.url)
    with RabbitMQ() as theirs, pytest.raises(ServiceError, match="did not start this"):
        theirs.gauge("jobs")


def test_leaving_a_namespace_closes_its_connections_and_deletes_its_account(single):
    with single.namespace() as url:
        held = pika.BlockingConnection(pika.URLParameters(url)).channel()
        fill(held, "left behind", 3)
    with pytest.raises(pika.exceptions.AMQPError):
        held.queue_declare("more")
    with pytest.raises(pika.exceptions.ProbableAuthenticationError):
        pika.BlockingConnection(pika.URLParameters(url))


def test_a_new_namespace_supports_dead_lettering_after_its_supervisor_was_stopped(single):
    single._ask(single.nodes[0], "supervisor:terminate_child(rabbit_sup, rabbit_fifo_dlx_sup)")
    at_least_once = {"x-dead-letter-exchange": "", "x-dead-letter-strategy": "at-least-once"}
    with single.namespace() as url:
        channel = pika.BlockingConnection(pika.URLParameters(url)).channel()
        channel.confirm_delivery()
        fill(channel, "waits", 1, **QUORUM, **at_least_once, **{"x-overflow": "reject-publish"})
        assert single.queue_depth("waits", vhost=urlsplit(url).path[1:]) == (1, 0)


def test_a_namespace_limits_the_number_of_connections_and_queues(monkeypatch):
    monkeypatch.setattr(rabbitmq_module, "NAMESPACE_LIMIT", 3)
    with RabbitMQ() as rabbit, rabbit.namespace() as url:
        first, *_ = [pika.BlockingConnection(pika.URLParameters(url)) for _ in range(3)]
        # The broker counts a connection asynchronously after accepting it, so the test waits for the count.
        place = f'{{vhost, <<"{urlsplit(url).path[1:]}">>}}'
        until(lambda: rabbit._ask_any(f"rabbit_connection_tracking:count_tracked_items_in({place})") == "3")
        with pytest.raises(pika.exceptions.AMQPConnectionError, match="limit"):
            pika.BlockingConnection(pika.URLParameters(url))
        channel = first.channel()
        for number in range(3):
            channel.queue_declare(f"queue {number}")
        with pytest.raises(pika.exceptions.ChannelClosedByBroker, match="limit"):
            channel.queue_declare("one more")


def test_a_broker_that_cannot_delete_a_namespace_is_killed():
    with RabbitMQ() as rabbit:
        with rabbit.namespace():
            rabbit._ask(rabbit.nodes[0], "rabbit:stop()", timeout_s=20.0)
        assert rabbit.nodes[0].state == "stopped"


def test_an_outage_closes_connections_and_keeps_only_durable_queues():
    with RabbitMQ() as rabbit, rabbit.namespace() as url:
        process, channel = rabbit.nodes[0].pid, pika.BlockingConnection(pika.URLParameters(url)).channel()
        channel.confirm_delivery()
        fill(channel, "kept", 1)
        channel.queue_declare("of the moment")
        with rabbit.down(), pytest.raises(pika.exceptions.AMQPConnectionError):
            pika.BlockingConnection(pika.URLParameters(url))
        with pytest.raises(pika.exceptions.AMQPError):
            channel.queue_declare("kept", passive=True)
        channel = pika.BlockingConnection(pika.URLParameters(url)).channel()
        assert channel.basic_get("kept", auto_ack=True)[2] == b"0"
        with pytest.raises(pika.exceptions.ChannelClosedByBroker, match="NOT_FOUND"):
            channel.queue_declare("of the moment", passive=True)
        assert rabbit.nodes[0].pid == process


@pytest.mark.parametrize("kind", ["direct", "fanout", "topic", "headers"])
def test_the_shortened_boot_has_every_exchange_type(kind, single):
    channel = channel_to(single)
    channel.exchange_declare(f"by-{kind}", kind)
    queue = channel.queue_declare("", exclusive=True).method.queue
    channel.queue_bind(queue, f"by-{kind}", "a.b", arguments={"x-match": "any", "colour": "red"})
    properties = pika.BasicProperties(headers={"colour": "red"})
    channel.basic_publish(f"by-{kind}", "a.b", b"routed", properties, mandatory=True)
    assert channel.basic_get(queue, auto_ack=True)[2] == b"routed"


@pytest.mark.parametrize(
    "arguments",
    [
        {"x-max-priority": 5},
        {"x-message-ttl": 60000, "x-dead-letter-exchange": "dead"},
        {"x-queue-mode": "lazy"},
        {"x-queue-type": "quorum", "x-delivery-limit": 3},
        {"x-queue-type": "stream"},
    ],
    ids=["priority", "time to live", "lazy", "quorum", "stream"],
)
def test_the_shortened_boot_has_every_kind_of_queue(arguments, single):
    channel = channel_to(single)
    fill(channel, f"queue {sorted(arguments)}", 3, **arguments)


@pytest.mark.parametrize("arguments", [{}, QUORUM], ids=["classic", "quorum"])
@pytest.mark.long
def test_confirmed_messages_survive_a_kill_and_a_restart(arguments):
    with RabbitMQ() as service, service.namespace() as url:
        port, channel = service.port, pika.BlockingConnection(pika.URLParameters(url)).channel()
        channel.confirm_delivery()
        fill(channel, "jobs", 20, **arguments)
        service.nodes[0].kill()
        service.nodes[0].restart()
        assert service.port == port
        assert service.queue_depth("jobs", timeout_s=20, vhost=urlsplit(url).path[1:]) == (20, 0)


@pytest.mark.long
def test_a_queue_declared_just_before_a_kill_survives_it():
    with RabbitMQ() as service:
        for number in range(4):
            channel_to(service).queue_declare(f"new-{number}", durable=True)
            service.nodes[0].kill()
            service.nodes[0].restart()
            channel_to(service).queue_declare(f"new-{number}", passive=True)


def test_queue_depth_counts_ready_and_unacknowledged_messages(single):
    for queue, arguments in (("classic", {}), ("quorum", QUORUM)):
        channel = channel_to(single)
        fill(channel, queue, 5, **arguments)
        channel.basic_get(queue)
        channel.basic_get(queue)
        assert single.queue_depth(queue) == rabbitmq_module.QueueDepth(ready=3, unacked=2)


@pytest.mark.parametrize("name", ['"', "ä€", "}", "%2F", "a'b\\", "x" * 200])
def test_a_queue_can_have_any_name(name, single):
    fill(channel_to(single), name, 1, **QUORUM)
    assert single.queue_depth(name) == (1, 0)


def test_the_error_for_a_missing_queue_names_it(single):
    with pytest.raises(ServiceError, match="no queue 'nowhere'"):
        single.queue_depth("nowhere")


def test_a_paused_node_responds_after_it_is_resumed(single):
    single.nodes[0].pause()
    assert single.nodes[0].state == "paused"
    single.nodes[0].resume()
    assert channel_to(single).is_open


@pytest.mark.long
def test_a_quorum_queue_survives_the_crash_of_its_leader(cluster):
    fill(channel_to(cluster), "orders", 10, **QUORUM)
    first = cluster.leader("orders")
    first.kill()
    second = cluster.leader("orders", timeout_s=30)
    assert second is not first
    until(lambda: cluster.queue_depth("orders").ready == 10)
    assert channel_to(second).basic_get("orders", auto_ack=True)[2] == b"0"
    first.restart()
    assert channel_to(first).basic_get("orders", auto_ack=True)[2] == b"1", "any node serves the queue"


@pytest.mark.long
def test_a_quorum_queue_survives_the_termination_of_its_leader(cluster):
    fill(channel_to(cluster), "planned", 3, **QUORUM)
    first = cluster.leader("planned")
    first.terminate()
    assert cluster.leader("planned", timeout_s=30) is not first
    first.restart()


def test_several_threads_can_query_a_node_concurrently(single):
    fill(channel_to(single), "looked at", 3)
    with futures.ThreadPoolExecutor(4) as pool:
        depths = list(pool.map(lambda _: single.queue_depth("looked at", timeout_s=0).ready, range(40)))
    assert depths == [3] * 40


@pytest.mark.long
def test_a_classic_queue_has_no_leader(cluster):
    fill(channel_to(cluster), "a", 1)
    for name in ("a", "nowhere"):
        with pytest.raises(ServiceError, match=f"no quorum queue '{name}'"):
            cluster.leader(name)


@pytest.mark.long
def test_no_process_is_left_when_stop_returns():
    with RabbitMQ(nodes=3) as cluster:
        directory = cluster._directory
        assert len(processes_of(directory)) >= 4
    assert processes_of(directory) == []


@pytest.mark.long
def test_an_untested_version_uses_the_normal_boot_sequence(monkeypatch):
    monkeypatch.setattr(erlang, "SHORTENED", ("0.0.",))
    with RabbitMQ() as service:
        assert not (service._directory / "descriptions").exists()
        fill(channel_to(service), "plain", 1)


@pytest.mark.long
def test_a_cluster_whose_nodes_were_all_killed_can_be_restarted_node_by_node():
    with RabbitMQ(nodes=3) as cluster:
        fill(channel_to(cluster), "kept", 3, **QUORUM)
        for node in cluster.nodes:
            node.kill()
        # The first restart must return although that node waits for the one that stopped last.
        for node in cluster.nodes:
            node.restart()
        assert cluster.queue_depth("kept", timeout_s=60) == (3, 0)


@pytest.mark.long
def test_an_isolated_leader_is_replaced_and_rejoins():
    def accepts_clients(node):
        try:
            pika.BlockingConnection(pika.URLParameters(node.url)).close()
        except pika.exceptions.AMQPError:
            return False
        return True

    with RabbitMQ(nodes=3, partitions=True) as service:
        with pytest.raises(ServiceError, match="no quorum queue yet"):
            service.leader()
        fill(channel_to(service), "parted", 3, **QUORUM)
        first = service.leader(of="parted")
        assert service.leader() is first
        until(lambda: service.vitals()[first.name].era == "leads 1 of 1 quorum queues", errors=(KeyError,))
        service.partition([[first]])
        if version_numbers(service.program.version) < (4, 2):  # Khepri, the default since 4.2, ignores pause_minority.
            until(lambda: not accepts_clients(first))
        until(lambda: service.leader("parted", timeout_s=60) is not first)
        assert accepts_clients(service.leader("parted", timeout_s=60))
        if version_numbers(service.program.version) >= (4, 2):
            socket.create_connection(("127.0.0.1", first.port)).close()  # The isolated node is still listening.
        service.heal()
        until(lambda: accepts_clients(first))
        assert service.queue_depth("parted", timeout_s=60).ready == 3


def test_queue_depth_is_exact_for_a_quorum_queue(single):
    with pika.BlockingConnection(pika.URLParameters(single.url)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        fill(channel, "exact", 3, **{"x-queue-type": "quorum"})
        channel.basic_get("exact")
        assert single.queue_depth("exact", timeout_s=60) == (2, 1)


def test_a_query_that_the_broker_does_not_support_is_not_blamed_on_the_machine(single, monkeypatch):
    monkeypatch.setattr("labsupport.services.rabbitmq.QUEUE_DEPTH", "rabbit_fifo:removed_in_a_later_release()")
    with pytest.raises(ServiceError, match=f"RabbitMQ {single.program.version} does not support"):
        single.queue_depth("any", timeout_s=0.1)
