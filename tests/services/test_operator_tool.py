"""`cli` runs a system's own tool against its server, and a missing tool stops nothing else."""

import socket

import pika
import pytest

from labsupport import Etcd, Kafka, RabbitMQ
from labsupport.errors import LearnerError, ServiceError
from labsupport.services.install import jars


@pytest.fixture(scope="module")
def etcd():
    with Etcd() as service:
        yield service


def test_etcdctl_reaches_our_own_and_an_external_server_and_expands_nothing(etcd, monkeypatch, capsys):
    etcd.cli("etcdctl put 'a key' '$HOME; é *'")
    monkeypatch.setenv(Etcd.pin.variable, etcd.url)
    with Etcd() as external:
        external.cli("etcdctl get 'a key'")
    assert capsys.readouterr().out == "OK\na key\n$HOME; é *\n"


def test_a_tools_error_is_shown_with_its_exit_status(etcd, capsys):
    etcd.cli("etcdctl get key --rev=1000")
    shown = capsys.readouterr().out
    assert "future revision" in shown and "(exit status 1)" in shown


def test_a_command_that_never_ends_is_stopped(etcd):
    with pytest.raises(ServiceError, match="did not finish"):
        etcd.cli("etcdctl watch key", timeout_s=0.1)


@pytest.mark.parametrize("command", ["", "get key", "etcdctl get 'key", ["etcdctl"], None])
def test_a_malformed_command_is_explained(command):
    with pytest.raises(LearnerError, match="etcdctl --help"):
        Etcd().cli(command)


@pytest.mark.parametrize("rest", ["| grep a", "|wc", "> file", "2>&1", "&& ls"])
def test_a_pipe_is_refused_instead_of_ignored(rest):
    with pytest.raises(LearnerError, match="!etcdctl get key"):
        Etcd().cli(f"etcdctl get key {rest}")


def test_an_external_rabbitmq_gets_the_command_for_its_container(monkeypatch, capsys):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        monkeypatch.setenv(RabbitMQ.pin.variable, f"amqp://127.0.0.1:{listener.getsockname()[1]}")
        with RabbitMQ() as external:
            external.cli("rabbitmqctl list_queues")
    assert "docker compose exec rabbitmq rabbitmqctl list_queues" in capsys.readouterr().out


@pytest.mark.long
@pytest.mark.parametrize("nodes", [1, 3])
def test_rabbitmqctl_lists_a_queue_on_any_node(nodes, capsys):
    with RabbitMQ(nodes) as rabbit:
        with pika.BlockingConnection(pika.URLParameters(rabbit.urls[-1])) as connection:
            connection.channel().queue_declare("jobs", durable=True)
        rabbit.cli("rabbitmqctl list_queues --quiet name messages_ready consumers")
    assert capsys.readouterr().out == "name  messages_ready  consumers\njobs  0               0\n"


@pytest.mark.long
def test_kafka_starts_offline_without_its_tool_which_later_reaches_it_as_an_external_server(
    monkeypatch, tmp_path, capsys
):
    def offline(*_):
        raise OSError("the network is down")

    Kafka.fetch()
    places = {"kafka": jars.place_of(Kafka.pin), "kafka-tools": tmp_path / "absent"}
    monkeypatch.setattr(jars, "place_of", lambda pin: places[pin.system])
    monkeypatch.setattr(jars, "_download", offline)
    Kafka.fetch()
    with Kafka() as kafka:
        kafka.cli("kafka-consumer-groups.sh --list --state")
        assert "the network is down" in capsys.readouterr().out
        monkeypatch.undo()
        monkeypatch.setenv(Kafka.pin.variable, kafka.url)
        with Kafka() as external:
            external.cli("kafka-consumer-groups.sh --list --state")
    assert capsys.readouterr().out.split() == ["GROUP", "STATE"]
