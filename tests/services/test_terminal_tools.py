"""Each system's own tools run in a shell, against the one server that the user can mean, and reveal no password."""

from __future__ import annotations

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import psutil
import pytest

from labsupport import (
    Cassandra,
    Etcd,
    Kafka,
    PostgreSQL,
    RabbitMQ,
    Redis,
    RedisCluster,
    ZooKeeper,
    locations,
    server_url,
)
from labsupport.environment import programs, terminal
from labsupport.errors import ServiceError
from labsupport.processes import orphans, reaper, tool_launchers
from labsupport.processes.owned import OwnedProcess
from labsupport.services import rabbitmq_management
from labsupport.services.commands import tool
from labsupport.services.install import tools
from labsupport.services.lifecycle import choice, default_address, records
from labsupport.services.lifecycle.operator_tool import ELSEWHERE, Invocation
from labsupport.services.probes import NotYet, http
from tests.support import other_user
from tests.support.kernels import lab_variables, started_kernel
from tests.support.waiting import LIMIT_S, until


class Shell:
    """Run command lines with the launchers on PATH, and remember their words."""

    def __init__(self, folder):
        self.folder = folder
        self.launchers = tool_launchers.write(folder / "a learner's files")
        self.words = set()

    def __call__(self, line, status=0):
        self.words.update(line.split())
        done = subprocess.run(
            ["bash", "-o", "pipefail", "-c", line], cwd=self.folder, input="", capture_output=True, text=True
        )
        assert done.returncode == status, done.stdout + done.stderr
        return done.stderr if status else done.stdout


@pytest.fixture
def shell(tmp_path, monkeypatch):
    temporary = orphans.private_directory("tools")  # This hides the servers of other tests.
    monkeypatch.setenv("TMPDIR", str(temporary))
    monkeypatch.setattr(tempfile, "tempdir", str(temporary))
    shell = Shell(tmp_path)
    monkeypatch.setenv("PATH", str(shell.launchers), prepend=os.pathsep)
    (tmp_path / "json.py").write_text("raise SystemExit('a launcher imported a file of the learner')")
    return shell


@pytest.fixture
def offer(shell):
    started = []

    def start(service, **options):
        started.append(service.start(external=False))
        service.fetch_tool()
        service.offer_to_tools(**options)
        return service

    yield start
    for service in started:
        service.stop()


def interrupt(service, *command):
    """Run a tool until its first line, assert that its arguments have no password, and end it with Ctrl-C."""

    def accept_ctrl_c():  # A background job ignores it.
        signal.signal(signal.SIGINT, signal.SIG_DFL)

    with OwnedProcess(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, preexec_fn=accept_ctrl_c) as process:
        try:
            assert process.stdout.readline()
            assert service.password not in " ".join(psutil.Process(process.pid).cmdline())
            process.send_signal(signal.SIGINT)
            process.wait(LIMIT_S)
        finally:
            process.kill()


def has_exited(process):
    try:
        return process.status() == psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return True


def listeners(node):
    return {each.laddr for each in psutil.Process(node.pid).net_connections() if each.status == psutil.CONN_LISTEN}


def test_tools_of_redis(shell, offer):
    redis = offer(Redis())
    assert shell("printf 'a\\té' | redis-cli -x set key && valkey-cli get key") == "OK\na\té\n"
    assert "unknown command" in shell("redis-cli -e nonsense", status=1)
    interrupt(redis, "redis-cli", "subscribe", "news")
    with Redis() as own:
        assert shell(f"redis-cli -p {own.port} get key 2>&1").startswith("NOAUTH")  # It was sent no password.
    assert redis._record_directory.stat().st_mode & 0o077 == 0


@pytest.mark.long
def test_redis_cli_finds_the_primary_the_sentinels_and_a_cluster(shell, offer):
    redis = offer(Redis(nodes=3))
    redis.nodes[0].kill()
    redis.leader(timeout_s=LIMIT_S)
    redis.nodes[0].restart()
    assert shell("redis-cli set a 1") == "OK\n"
    assert shell(f"redis-cli -p {redis.sentinels[0].port} role").startswith("sentinel")
    cluster = offer(RedisCluster())
    assert "16384 slots covered" in shell(f"redis-cli --cluster check 127.0.0.1:{cluster.port}")


def test_tools_of_etcd(shell, offer):
    assert "run the lesson's cell" in shell("etcdctl get key", status=1)
    assert "USAGE" in shell("etcdctl --help").upper()
    etcd = offer(Etcd(nodes=3))
    assert "Snapshot saved" in shell("etcdctl snapshot save backup.db")
    assert shell("printf value | etcdctl put key && etcdctl get key | tail -1") == "OK\nvalue\n"
    interrupt(etcd, "etcdctl", "watch", "key", "--rev=1")
    with Etcd() as own:
        assert shell(f"ETCDCTL_ENDPOINTS={own.url} ETCDCTL_DIAL_TIMEOUT=60s etcdctl get key") == ""


def test_tools_of_postgresql(shell, offer):
    postgres = offer(PostgreSQL(nodes=2))
    second = postgres.nodes[1].port
    shell("pg_isready -t 60 && echo 'CREATE TABLE stock AS SELECT 7' | PGPASSWORD=another psql")
    shell(f"pg_dump -Fc -t stock | pg_restore -p {second} -d lab")
    assert shell(f"LAB_POSTGRESQL_NODE={second} psql -Atc 'SELECT *, inet_server_port() FROM stock'") == f"7|{second}\n"
    assert "1/1" in shell("echo 'SELECT 1' > script.sql && pgbench -n -t 1 -f script.sql")
    assert shell.words >= set(PostgreSQL.tools)


def test_tools_of_rabbitmq(shell, offer):
    rabbit = offer(RabbitMQ())
    program = (
        "import pika, labsupport; url = pika.URLParameters(labsupport.server_url('rabbitmq')); "
        "url.stack_timeout = url.socket_timeout = 120; channel = pika.BlockingConnection(url).channel(); "
        "channel.queue_declare('jobs', durable=True, arguments={'x-queue-type': 'quorum'})"
    )
    subprocess.run([sys.executable, "-c", program], check=True)
    assert shell("echo rest | { rabbitmqctl list_queues -s name type; cat; }") == "jobs\tquorum\nrest\n"
    assert "leader" in shell("rabbitmq-queues -n rabbit-0 quorum_status jobs")
    settings = shell("rabbitmq-diagnostics report")
    assert "default_user" in settings and rabbit.password not in settings
    assert shell("echo '6 * 7.' | rabbitmqctl eval") == "42\n"
    assert shell.words >= set(RabbitMQ.tools)
    before = listeners(rabbit.nodes[0])
    _, port = rabbitmq_management.page_of(*records.read("rabbitmq"))
    assert listeners(rabbit.nodes[0]) - before == {("127.0.0.1", port)}


@pytest.mark.long
def test_the_management_page_of_a_cluster_needs_a_password_and_stays_on_loopback_after_a_restart(shell, offer):
    rabbit = offer(RabbitMQ(nodes=3))
    before = listeners(rabbit.nodes[0])
    _, port = rabbitmq_management.page_of(*records.read("rabbitmq"))
    rabbit.nodes[0].restart(LIMIT_S)
    assert listeners(rabbit.nodes[0]) - before == {("127.0.0.1", port)}
    with pytest.raises(NotYet, match="401"):
        http.request(port, "/api/overview", timeout_s=LIMIT_S)
    assert "rabbit-2@" in shell("rabbitmqctl -n rabbit-2@localhost eval 'node().'")
    interrupt(rabbit, "rabbitmq-diagnostics", "consume_event_stream")
    rabbit.nodes[0].kill()
    assert rabbitmq_management.page_of(*records.read("rabbitmq"))[0].name == "rabbit-1"


@pytest.mark.long
def test_tools_of_kafka(shell, offer):
    kafka = offer(Kafka())
    kafka.create_topic("orders")
    offsets = {"version": 1, "partitions": [{"topic": "orders", "partition": 0, "offset": 1}]}
    (shell.folder / "offsets.json").write_text(json.dumps(offsets))
    expected = {
        "kafka-topics.sh --describe | grep orders": "PartitionCount: 1",
        "echo first | kafka-console-producer.sh --topic orders && kafka-get-offsets.sh --topic orders": "orders:0:1",
        "kafka-console-consumer.sh --topic orders --group billing --from-beginning --max-messages 1": "first\n",
        "kafka-consumer-groups.sh --describe --group billing": "orders",
        "kafka-configs.sh --alter --group packers --add-config share.auto.offset.reset=earliest": "Completed",
        "kafka-console-share-consumer.sh --topic orders --group packers --max-messages 1": "first\n",
        "kafka-share-groups.sh --list": "packers",
        "kafka-groups.sh --list": "billing",
        "kafka-broker-api-versions.sh": "Produce",
        "kafka-features.sh describe": "metadata.version",
        "kafka-metadata-quorum.sh describe --status": "LeaderId",
        "kafka-transactions.sh list": "TransactionalId",
        "kafka-log-dirs.sh --describe": "orders-0",
        "kafka-reassign-partitions.sh --list": "No partition reassignments",
        "kafka-leader-election.sh --election-type preferred --topic orders --partition 0": "orders-0",
        "kafka-producer-perf-test.sh --topic orders --num-records 5 --record-size 9 --throughput -1": "5 records sent",
        "kafka-consumer-perf-test.sh --topic orders --num-records 5": "MB.sec",
        "kafka-delete-records.sh --offset-json-file offsets.json": "low_watermark: 1",
    }
    for line, text in expected.items():
        assert text in shell(line)
    assert shell.words >= set(Kafka.tools)
    interrupt(kafka, "kafka-console-consumer.sh", "--topic", "orders", "--from-beginning")


def test_tools_of_zookeeper(shell, offer):
    offer(ZooKeeper())
    shell("echo 'create /config v1' | zkCli.sh")
    assert "v1" in shell("zkCli.sh get /config").splitlines()


@pytest.mark.long
def test_tools_of_cassandra(shell, offer):
    [node] = offer(Cassandra()).nodes
    before = listeners(node)
    assert "UN  127.0.0.1" in shell("nodetool status")
    [(host, port)] = listeners(node) - before
    assert host == "127.0.0.1"
    without_login = f"JAVA_TOOL_OPTIONS=-Duser.home=. nodetool -h {host} -p {port} status >&2 || exit 1"
    assert "Credentials required" in shell(without_login, status=1)
    shell("nodetool flush")
    node.restart(LIMIT_S)
    assert "Gossip active" in shell("nodetool info")


@pytest.mark.skipif(not tools.GRPCURL.sources(), reason="nothing is locked for this platform")
def test_tools_of_grpc(shell):
    import grpc
    from grpc_health.v1 import health, health_pb2_grpc
    from grpc_reflection.v1alpha import reflection

    with ThreadPoolExecutor() as threads:
        server = grpc.server(threads)
        health_pb2_grpc.add_HealthServicer_to_server(health.HealthServicer(), server)
        reflection.enable_server_reflection([health.SERVICE_NAME], server)
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        try:
            call = f"grpcurl -plaintext -connect-timeout 120 -d @ 127.0.0.1:{port} {health.SERVICE_NAME}/Check"
            assert "SERVING" in shell(f"echo '{{}}' | {call}")
        finally:
            server.stop(0).wait()


@pytest.mark.long
@pytest.mark.skipif(not other_user.CAN_SWITCH_USER, reason="the other tests already run as an ordinary user")
def test_every_tool_runs_as_an_ordinary_user(tmp_path):
    # In a user namespace, the user has no privileges, but can still read an interpreter in root's home directory.
    as_user = ["unshare", "--map-user=nobody", f"--map-group={other_user.OTHER_UID}"]
    tests = [sys.executable, "-m", "pytest", "-n0", f"--basetemp={tmp_path}", __file__, "-k", "tools_of"]
    subprocess.run([*as_user, *tests], env={**os.environ, "USER": "learner"}, check=True)


def test_the_choice_among_servers_is_never_a_guess(offer, monkeypatch):
    first = offer(Redis())
    second = offer(Redis())
    with pytest.raises(ServiceError, match="LAB_REDIS_NODE=") as several:
        server_url("redis")
    assert str(second.port) in str(several.value) and second.password not in str(several.value)
    assert offer(Redis(), incident=True).url == server_url("redis")
    monkeypatch.setenv("LAB_REDIS_NODE", str(first.port))
    for fault, state in ((first.nodes[0].pause, "paused"), (first.nodes[0].kill, "stopped")):
        fault()
        with pytest.raises(ServiceError, match=f"redis-0 is {state}"):
            server_url("redis")
        first.recover()
        assert server_url("redis") == first.url
    monkeypatch.setattr(records, "network", lambda: "another namespace")
    with pytest.raises(ServiceError, match="isolated kernel"):
        server_url("redis")
    first.stop()
    with pytest.raises(ServiceError, match="unset LAB_REDIS_NODE"):
        server_url("redis")


def record_of(kind, origin, ports, **fields):
    nodes = [records.NodeRecord(f"node-{port}", f"url-{port}", "127.0.0.1", port, "", None) for port in ports]
    return records.ServerRecord(kind.pin.system, "", -ports[0], origin, records.network(), nodes, {}, **fields)


def test_an_incident_comes_before_older_servers_and_the_advice_names_all_of_the_newest(monkeypatch):
    servers = [record_of(Etcd, "08", [1], offered_at=1), record_of(Etcd, "09", [2], offered_at=2, is_incident=True)]
    monkeypatch.setattr(records, "read", lambda system: servers)
    assert choice.choose(Etcd.pin, "etcdctl").origin == "09"
    newest = record_of(Etcd, "10", [3, 4, 5], offered_at=4)
    servers += [newest, record_of(Etcd, "11", [6], offered_at=3)]
    with pytest.raises(ServiceError) as several:
        choice.choose(Etcd.pin, "etcdctl")
    monkeypatch.setenv(*re.search(r"(LAB_\w+)=(\S+)", str(several.value)).groups())
    assert choice.choose(Etcd.pin, "etcdctl") == newest


def test_an_incident_comes_neither_before_another_one_nor_before_a_cells_own_server(monkeypatch):
    servers = [record_of(Etcd, "09", [number], offered_at=number, is_incident=True) for number in (2, 3)]
    monkeypatch.setattr(records, "read", lambda system: servers)
    with pytest.raises(ServiceError, match="2 etcd servers"):
        choice.choose(Etcd.pin, "etcdctl")
    servers.append(record_of(Etcd, "08", [1], offered_at=1)._replace(owner=os.getpid()))
    assert choice.choose(Etcd.pin, "etcdctl").origin == "08"


def test_no_advice_leads_to_the_server_that_an_environment_variable_names(monkeypatch, capsys):
    monkeypatch.setattr(records, "read", lambda system: [record_of(PostgreSQL, "a notebook", [20000])])
    monkeypatch.setattr(PostgreSQL, "_invocation", lambda *arguments: None)
    monkeypatch.setenv("PGHOST", "db.example")
    tool._invocation("psql", ["-h", "localhost"])
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize(
    ("kind", "line", "is_default"),
    [
        (Kafka, "--list --bootstrap-server localhost:9092", True),
        (Kafka, "--producer-props bootstrap.servers=127.0.0.1:9092", True),
        (Kafka, "--bootstrap-server db.example:9092", False),
        (Etcd, "--endpoints=http://localhost:2379,localhost:22379 get key", True),
        (Etcd, "--endpoints localhost:23790 put key localhost:2379", False),
        (Redis, "-h localhost ping", True),
        (Redis, "-p 6379 ping", True),
        (Redis, "-u redis://ann:secret@[::1]/0", True),
        (Redis, "-h localhost -p 6380", False),
        (Redis, "-h localhost.example -p 6379", False),
        (PostgreSQL, "-hlocalhost", True),
        (PostgreSQL, "postgresql://ann@localhost:5432/shop", True),
        (PostgreSQL, "--host=localhost --port=5433", False),
        (ZooKeeper, "-server 127.0.0.1:2181 ls /", True),
        (Cassandra, "-h localhost repair -pr", True),
        (RabbitMQ, "-n rabbit@localhost status", True),
        (RabbitMQ, "-n other@localhost status", False),
    ],
)
def test_the_default_address_gets_a_line_of_advice_and_is_not_replaced(kind, line, is_default, monkeypatch, capsys):
    """No tool runs, because the user may have a server at that address."""

    def stand_in(name, arguments, server, variables):
        assert server is None
        return Invocation(arguments, {})

    def lines_of_advice(*ports):
        monkeypatch.setattr(records, "read", lambda system: [record_of(kind, "a notebook", [port]) for port in ports])
        assert tool._invocation(kind.tool, line.split()).argv == line.split()
        return capsys.readouterr().err.count("Leave out the address")

    monkeypatch.setattr(kind, "_invocation", stand_in)
    assert lines_of_advice(20000) == is_default
    assert lines_of_advice() == 0
    external = record_of(kind, "a notebook", [kind._tool_address.port])
    assert default_address.advice(kind._tool_address, line.split(), [external]) == ""


def test_a_cell_of_an_editors_kernel_has_the_courses_python_and_tools(tmp_path):
    (tmp_path / locations.RECORD_FILE).touch()
    with started_kernel(tmp_path, lab_variables(tmp_path) | {"PATH": os.defpath}) as kernel:
        python, psql = kernel.run("!command -v python; command -v psql").stdout.splitlines()
    assert python == str(Path(sys.prefix, "bin", "python")) and tool_launchers.FOLDER_PREFIX in psql


def test_a_cell_prefers_its_kernels_server_and_a_killed_kernels_record_is_ignored(shell, tmp_path):
    Redis.fetch_tool()
    folder = tmp_path / "lessons"
    folder.mkdir()
    variables = lab_variables(tmp_path)
    with started_kernel(folder, variables) as first, started_kernel(folder, variables) as second:
        start = "from labsupport import Redis\nserver = Redis().start()\nprint(server.port)"
        ports = [kernel.run(start).stdout.strip() for kernel in (first, second)]
        # A check starts its servers in the kernel too, but not from a cell's own code.
        assert not first.run("exec('Redis().start()', {'Redis': Redis})").error
        assert first.run("!redis-cli config get port | tail -1").stdout.strip() == ports[0]
        assert "2 Redis servers" in shell("redis-cli ping", status=1)
        [record] = [record for record in records.read("redis") if record.only(ports[0])]
        [its_reaper] = [each for each in psutil.Process(record.owner).children() if reaper.__file__ in each.cmdline()]
        first.manager.signal_kernel(signal.SIGKILL)
        until(lambda: not first.manager.is_alive() and has_exited(its_reaper), "the cleanup")
        assert not os.path.exists(record.directory)
        os.mkdir(record.directory)  # This is what remains if the reaper is killed too.
        records.write(record)
        assert ports[1] in shell("redis-cli config get port")


@pytest.mark.parametrize(
    ("kind", "line", "target"),
    [
        (Redis, "-h db.example -p 20000 ping", ELSEWHERE),
        (Redis, "-u redis://db.example ping", ELSEWHERE),
        (Redis, "--raw -n 1 -h localhost -p 20000 ping", "20000"),
        (Redis, "rpush flags -h x", ""),
        (PostgreSQL, "postgresql://db.example/shop", ELSEWHERE),
        (PostgreSQL, "--dbname=host=db.example", ELSEWHERE),
        (PostgreSQL, "-hlocalhost", ELSEWHERE),
        (PostgreSQL, "--port=20000 lab", "20000"),
        (Kafka, "--bootstrap-controller db.example:1 describe", ELSEWHERE),
        (Etcd, "get key --endpoints=db.example:1", ELSEWHERE),
        (ZooKeeper, "-server db.example ls /", ELSEWHERE),
        (Cassandra, "repair -pr", ""),
        (RabbitMQ, "status --node rabbit-0@db.example", "rabbit-0@db.example"),
    ],
)
def test_a_users_own_target_is_recognized(kind, line, target):
    assert kind._target(line.split(), {}) == target


def test_the_course_does_not_take_a_launcher_for_the_program(shell):
    assert shutil.which("etcdctl") == str(shell.launchers / "etcdctl")
    assert shutil.which("etcdctl") not in [programs.on_path("etcdctl"), *programs.all_on_path(["etcdctl"])]


@pytest.mark.parametrize("options", [[], ["-l"]])
@pytest.mark.parametrize("name", list(filter(shutil.which, ["bash", "sh", "zsh"])))
def test_a_terminal_has_the_tools_although_the_users_startup_files_replace_path(shell, monkeypatch, name, options):
    for file in (".bashrc", ".profile", ".zshrc"):
        (shell.folder / file).write_text("PATH=/usr/bin:/bin; GREETING=hello\n")
    monkeypatch.setenv("HOME", str(shell.folder))
    monkeypatch.setenv("ENV", str(shell.folder / ".profile"))
    command = [*terminal.shell_command([name, *options], shell.launchers), "-i"]
    typed = "echo $GREETING; command -v psql; command -v python\n"
    shown = subprocess.run(command, input=typed, capture_output=True, text=True, start_new_session=True).stdout
    assert f"hello\n{shell.launchers}/psql\n{Path(sys.prefix, 'bin', 'python')}\n" in shown
