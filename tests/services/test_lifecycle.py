"""Test the behavior that all services share: starting, stopping, injecting failures and reporting errors."""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import labsupport
from labsupport import services
from labsupport.errors import LearnerError, ServiceError, SetupError
from labsupport.services import (
    Cassandra,
    DynamoDB,
    Etcd,
    Gearman,
    Kafka,
    Nats,
    RabbitMQ,
    Redis,
    ZooKeeper,
    running_services,
    start_all,
)
from labsupport.services.lifecycle import base
from labsupport.services.lifecycle.node import ServiceNode
from labsupport.services.network import ports
from labsupport.services.probes import resp
from tests.services.owners import listeners_of, processes_of
from tests.support.waiting import until

ALL = [Nats, Redis, RabbitMQ, Etcd]
# These services are slow to start, so few tests use them.
HEAVY = [ZooKeeper, Kafka, Cassandra, DynamoDB]


@pytest.fixture
def server():
    with Redis() as service:
        yield service


@pytest.mark.parametrize("kind", ALL)
def test_a_service_runs_only_inside_the_with_block(kind):
    with kind() as service:
        (node,) = service.nodes
        pid, directory = node.pid, service._directory
        assert (node.state, node.name) == ("running", f"{kind.__name__.lower().removesuffix('mq')}-0")
        assert node.url == service.url and str(node.port) in node.url
        assert directory.stat().st_mode & 0o777 == 0o700
        assert 1 < node.memory < 500
    assert not directory.exists()
    assert processes_of(directory) == []
    with pytest.raises(ProcessLookupError):
        os.kill(pid, 0)


@pytest.mark.parametrize("kind", ALL)
def test_the_service_listens_only_on_the_loopback_interface(kind):
    with kind(nodes=3) as service:
        listeners = listeners_of(service._directory)
    assert len(listeners) >= 6
    assert all(address.startswith(("127.0.0.1:", "[::1]:")) for address in listeners), listeners


@pytest.mark.parametrize(
    "use",
    [
        lambda service: service.url,
        lambda service: service.nodes,
        lambda service: service.leader(),
        lambda service: service.logs(),
        lambda service: service.port,
    ],
    ids=["url", "nodes", "leader", "logs", "port"],
)
def test_using_a_service_that_is_not_running_raises_a_service_error(use):
    service = Redis()
    with pytest.raises(ServiceError, match="has not been started"):
        use(service)
    service.start()
    node = service.nodes[0]
    service.stop()
    service.stop()
    with pytest.raises(ServiceError, match="has been stopped"):
        use(service)
    for operation in (node.kill, node.pause, node.resume, node.restart, node.terminate):
        with pytest.raises(ServiceError, match="has been stopped"):
            operation()


def test_a_stopped_service_can_be_started_again():
    service = Redis()
    with service:
        first = service.nodes[0].pid
    with service:
        assert service.nodes[0].pid != first


def test_starting_twice_does_nothing(server):
    pid = server.nodes[0].pid
    assert server.start() is server
    assert server.nodes[0].pid == pid


def test_an_exception_in_the_with_block_stops_the_service():
    with pytest.raises(ZeroDivisionError), Redis() as service:
        directory = service._directory
        1 / 0  # noqa: B018
    assert processes_of(directory) == [] and not directory.exists()


def test_a_crashed_node_is_reported_as_stopped(server):
    node = server.nodes[0]
    os.kill(node.pid, signal.SIGKILL)
    until(lambda: node.state == "stopped")
    assert (node.pid, node.memory) == (None, 0.0)
    node.restart()
    assert node.state == "running"


def test_an_operation_that_is_invalid_in_a_nodes_state_raises_a_service_error(server):
    node = server.nodes[0]
    node.pause()
    with pytest.raises(ServiceError, match="is paused"):
        node.terminate()
    node.kill()
    for operation in (node.kill, node.pause, node.resume, node.terminate):
        with pytest.raises(ServiceError, match="is not running"):
            operation()
    with pytest.raises(ServiceError, match="for a leader"):
        server.leader(timeout_s=0.05)


def test_a_running_node_can_be_restarted_without_killing_it_first(server):
    first = server.nodes[0].pid
    server.nodes[0].restart()
    assert server.nodes[0].pid != first


@pytest.mark.parametrize(
    ("kind", "lock"),
    [(Kafka, "data/.lock"), (RabbitMQ, "var/lib/rabbitmq/mnesia/rabbit-0@localhost.pid"), (Gearman, "pid")],
)
@pytest.mark.long
def test_a_stale_lock_file_does_not_prevent_a_restart(kind, lock):
    with kind() as service:
        node = service.nodes[0]
        node.kill()
        assert (node._directory / lock).exists()
        node.restart()
        assert node.state == "running"


def test_terminate_shuts_a_node_down_cleanly(server):
    server.nodes[0].terminate()
    assert server.nodes[0].state == "stopped"
    assert "bye" in server.nodes[0].logs(5)


def test_a_broker_does_not_inherit_variables_that_would_reconfigure_it(monkeypatch):
    for name in ("ETCD_NAME", "RABBITMQ_NODENAME", "RABBITMQ_NODE_PORT", "ERL_FLAGS", "ERL_EPMD_PORT", "http_proxy"):
        monkeypatch.setenv(name, "1")
    for service in start_all(Etcd(), RabbitMQ(), Nats()):
        service.stop()


def test_two_services_of_the_same_kind_have_different_ports_and_passwords():
    with Redis() as one, Redis() as other:
        assert one.port != other.port and one.password != other.password
        with pytest.raises(base.NotYet, match=r"WRONGPASS|invalid"), resp.connected(one.port, other.password) as client:
            client.ping()


# ---- Ports


def test_another_process_cannot_reserve_a_reserved_port(monkeypatch):
    [ours] = ports.draw(1)
    code = f"""from labsupport.services.network import ports
numbers = iter([{ours}, *range(ports.LOWEST, ports.HIGHEST)])
ports._draw.randrange = lambda *_: next(numbers)
print(ports.draw(1) != [{ours}])"""
    shown = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert shown.stdout == "True\n"
    ports.give_back([ours])


def test_a_port_that_stays_reserved_until_the_exit_causes_no_warning():
    code = "from labsupport.services.network import ports; ports.draw(1)"
    shown = subprocess.run([sys.executable, "-W", "always::ResourceWarning", "-c", code], capture_output=True)
    assert (shown.returncode, shown.stderr) == (0, b"")


@pytest.mark.parametrize(
    "kind", [*ALL, ZooKeeper, *(pytest.param(kind, marks=pytest.mark.long) for kind in (Kafka, DynamoDB))]
)
def test_a_port_that_is_taken_between_its_reservation_and_the_start_is_replaced(kind, monkeypatch):
    real, strangers = ports.draw, []

    def draw(count):
        found = real(count)
        if not strangers:
            strangers.append(socket.create_server(("127.0.0.1", found[0])))
        return found

    monkeypatch.setattr(ports, "draw", draw)
    with kind() as service, strangers[0]:
        assert service.port != strangers[0].getsockname()[1]


@pytest.mark.parametrize("arguments", [{"nodes": 0}, {"nodes": 2.5}, {"nodes": 10}])
def test_an_invalid_number_of_nodes_raises_a_learner_error(arguments):
    with pytest.raises(LearnerError):
        Redis(**arguments)


def test_a_port_that_was_taken_while_its_node_was_down_is_reported(server):
    node = server.nodes[0]
    node.kill()
    with (
        socket.create_server(("127.0.0.1", node.port)),
        pytest.raises(ServiceError, match="already in use"),
    ):
        node.restart()
    node.restart()
    assert node.state == "running"


def test_a_failed_restart_shows_the_end_of_the_log(server):
    node = server.nodes[0]
    node.kill()
    (node._directory / "redis-0.conf").write_text("nonsense 1\n")
    with pytest.raises(ServiceError, match=r"exited during startup[\s\S]*nonsense"):
        node.restart()


# ---- Starting


def test_start_all_starts_several_services():
    services = start_all(Redis(), Nats(), Etcd())
    assert set(services) <= set(running_services())
    for service in services:
        service.stop()
    assert not set(services) & set(running_services())


def test_start_all_stops_the_other_services_if_one_fails(monkeypatch):
    good, bad = Redis(), Redis()
    monkeypatch.setattr(bad, "_plan", lambda: 1 / 0)
    with pytest.raises(ZeroDivisionError):
        start_all(good, bad)
    assert good not in running_services()


def test_an_exit_during_startup_is_reported_with_the_status_and_the_log(monkeypatch, tmp_path):
    failing_server = tmp_path / "redis-server"
    failing_server.write_text("#!/bin/sh\necho Redis v=7.0.0\n[ $1 = --version ] || { echo I give up; exit 7; }\n")
    failing_server.chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    with pytest.raises(ServiceError, match=r"with status 7[\s\S]*I give up"):
        Redis().start()


def test_starting_a_program_that_never_responds_times_out(monkeypatch, tmp_path):
    silent_server = tmp_path / "redis-server"
    silent_server.write_text("#!/bin/sh\necho Redis v=7.0.0\n[ $1 = --version ] || exec sleep 600\n")
    silent_server.chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.setattr(Redis, "ready_timeout_s", 0.5)
    service = Redis()
    with pytest.raises(ServiceError, match="Timed out after"):
        service.start()
    assert service not in running_services()


def test_an_interrupted_start_leaves_no_process_or_file(monkeypatch):
    seen = []

    def interrupted(self, node, timeout_s):
        seen.append(self._directory)
        raise KeyboardInterrupt

    monkeypatch.setattr(Etcd, "_probe", interrupted)
    with pytest.raises(KeyboardInterrupt):
        Etcd().start()
    assert processes_of(seen[0]) == [] and not seen[0].exists()


def test_an_interrupt_of_start_all_stops_every_service(monkeypatch):
    asked, seen = threading.Event(), []

    def never(self, node, timeout_s):
        seen.append(self._directory)
        asked.set()
        raise base.NotYet("not today")

    def interrupt():
        asked.wait()
        signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)

    monkeypatch.setattr(Etcd, "_probe", never)
    monkeypatch.setattr(Etcd, "ready_timeout_s", 1e6)
    store, etcd = Redis(), Etcd()
    # A shell starts background jobs with SIGINT ignored, so the handler may be missing.
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    threading.Thread(target=interrupt).start()
    try:
        with pytest.raises(KeyboardInterrupt):
            start_all(store, etcd)
    finally:
        signal.signal(signal.SIGINT, before)
    assert not {store, etcd} & set(running_services())
    assert processes_of(seen[0]) == [] and not seen[0].exists()


def test_an_interrupt_while_start_all_creates_its_threads_cancels_a_start_that_begins_late(monkeypatch):
    late, has_stopped, planned = Redis(), threading.Event(), []
    submit, start, stop = ThreadPoolExecutor.submit, late.start, late.stop

    def interrupted_submit(threads, *arguments):
        submit(threads, *arguments)
        raise KeyboardInterrupt

    monkeypatch.setattr(late, "start", lambda **options: (has_stopped.wait(), start(**options)))
    monkeypatch.setattr(late, "stop", lambda: (stop(), has_stopped.set()))
    monkeypatch.setattr(late, "_start_ours", lambda: planned.append(late))
    monkeypatch.setattr(ThreadPoolExecutor, "submit", interrupted_submit)
    with pytest.raises(KeyboardInterrupt):
        start_all(late)
    assert planned == []


def test_stop_cancels_a_restart_in_another_thread(monkeypatch):
    service = Redis().start()
    node, waiting = service.nodes[0], threading.Event()

    def never(self, node, timeout_s):
        waiting.set()
        raise base.NotYet("not today")

    monkeypatch.setattr(Redis, "_probe", never)
    errors = []

    def restart():
        try:
            node.restart()
        except ServiceError as error:
            errors.append(error)

    thread = threading.Thread(target=restart)
    thread.start()
    assert waiting.wait(10)
    directory = service._directory
    service.stop()
    thread.join(10)
    assert len(errors) == 1 and "has been stopped" in str(errors[0])
    assert processes_of(directory) == []


def test_labsupport_exports_every_system():
    assert set(dir(services)) - set(dir(labsupport)) == {"Service"}


def test_importing_a_service_starts_nothing_and_needs_no_client_library():
    code = (
        "import sys; from labsupport import Etcd, Nats, RabbitMQ, Redis; from labsupport.processes import orphans;"
        "assert orphans._reaper.process is None;"
        "print([name for name in ('pika', 'redis', 'nats', 'grpc', 'rich', 'psutil') if name in sys.modules])"
    )
    shown = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert shown.stdout.strip() == "[]"


# ---- External servers


@pytest.mark.parametrize("kind", ALL)
def test_an_address_in_the_environment_is_used_and_nothing_is_started(kind, monkeypatch):
    with kind() as external:
        monkeypatch.setenv(kind.pin.variable, external.url)
        with kind() as service:
            assert service.url == external.url
            assert service._directory is None
            assert service.leader().state == "running"
            for operation in ("kill", "terminate", "pause", "resume", "restart"):
                with pytest.raises(ServiceError, match="did not start this"):
                    getattr(service.nodes[0], operation)()
        assert external.nodes[0].state == "running", "stop() must leave an external server running"


@pytest.mark.parametrize("kind", [*ALL, *HEAVY])
def test_an_unreachable_external_server_is_reported(kind, monkeypatch):
    (port,) = ports.draw(1)
    url = kind()._url_of("127.0.0.1", port)
    monkeypatch.setenv(kind.pin.variable, url)
    with pytest.raises(ServiceError, match=f"is not responding at .*{port}") as caught:
        kind().start()
    assert kind().password not in str(caught.value)


def test_a_malformed_external_address_raises_a_setup_error(monkeypatch):
    monkeypatch.setenv("LAB_REDIS_URL", "localhost")
    with pytest.raises(SetupError, match="LAB_REDIS_URL"):
        Redis().start()


def test_a_cluster_starts_locally_if_there_are_too_few_external_addresses(monkeypatch):
    monkeypatch.setenv("LAB_ETCD_URL", "http://127.0.0.1:1")
    with Etcd(nodes=3) as cluster:
        assert all(type(node) is ServiceNode for node in cluster.nodes)


# ---- Status and logs


def test_the_status_is_one_line_without_the_password(server):
    server.nodes[0].pause()
    line = repr(server)
    assert line.count("\n") == 0 and "redis-0 paused" in line and server.password not in line
    shown = server._repr_html_()
    assert "redis-0 paused" in shown and server.password not in shown
    server.nodes[0].kill()
    assert "redis-0 stopped" in repr(server)
    assert repr(Redis()) == "Redis, not started"


def test_logs_returns_the_last_lines_of_the_servers_log(server):
    assert "Ready to accept connections" in server.logs()
    assert len(server.nodes[0].logs(2).splitlines()) == 2
