"""The example programs exit after permanent errors, outlast temporary ones, and accept an operator's settings."""

from __future__ import annotations

import asyncio
import contextlib
import os
import re
import resource
import shutil
import socket
import sqlite3
import subprocess
import sys
import threading
from pathlib import Path

import nats
import pika
import pytest
import redis

from labsupport import Nats, Proxy, RabbitMQ, Redis, ZooKeeper
from tests.support.waiting import LIMIT_S, until

EXAMPLES = Path(__file__).resolve().parents[2] / "lessons" / "examples"
AUDIT = "pubsub_audit.py"
LINKS = "kv_links.py"
QUEUE = "queue_word_count.py"
RPC = "rpc_inventory.py"
SCHEDULER = "leader_scheduler.py"
VARIABLE_OF = {
    AUDIT: "LAB_NATS_URL",
    LINKS: "LAB_REDIS_URL",
    QUEUE: "LAB_RABBITMQ_URL",
    RPC: "INVENTORY_ADDRESS",
    SCHEDULER: "LAB_ZOOKEEPER_URL",
}
URL = "https://example.com/raft"


class Example:
    """A running program. Its output goes through a pipe, which still works when the program cannot write files."""

    def __init__(self, command: list, variables: dict[str, str]) -> None:
        self.process = subprocess.Popen(command, env=variables, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.output = ""
        self.reader = threading.Thread(target=self._read)
        self.reader.start()

    def _read(self) -> None:
        with self.process.stdout as lines:
            for line in lines:
                self.output += line.decode(errors="replace")

    def expect(self, pattern: str) -> re.Match[str]:
        search = re.compile(pattern, re.DOTALL).search
        until(lambda: self.output, pattern, holds=lambda output: search(output) or not self.reader.is_alive())
        match = search(self.output)
        assert match, self.output
        return match

    def port(self) -> int:
        return int(self.expect(r"listening on port (\d+)")[1])

    def fails_with(self, cause: str) -> None:
        until(lambda: self.output, "the exit", holds=lambda _: not self.reader.is_alive())
        assert self.process.wait() > 0, self.output
        assert re.search(cause, self.output, re.IGNORECASE), self.output
        assert not re.search("Traceback|may not have been", self.output), self.output

    def stop(self) -> None:
        self.process.terminate()
        assert self.process.wait(LIMIT_S) == 0, self.output


@pytest.fixture
def start(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    started = []

    def start_example(program, address, *arguments, folder=EXAMPLES, **variables):
        variables[VARIABLE_OF[program]] = address
        started.append(Example([sys.executable, folder / program, *arguments], os.environ | variables))
        return started[-1]

    yield start_example
    for example in started:
        example.process.kill()
        example.process.wait()
        example.reader.join()


@pytest.fixture
def nats_server():
    with Nats().start(external=False) as server:
        yield server


@pytest.fixture(scope="module")
def broker():
    with RabbitMQ().start(external=False) as server:
        yield server


@pytest.fixture
def amqp_url(broker):
    with broker.namespace() as url:
        yield url


def sql(file, statement):
    with contextlib.closing(sqlite3.connect(file, timeout=LIMIT_S)) as database, database:
        return database.execute(statement).fetchall()


def jetstream(server, method, *arguments, **keywords):
    async def call():
        async with await nats.connect(server.url) as client:
            return await getattr(client.jetstream(timeout=LIMIT_S), method)(*arguments, **keywords)

    return asyncio.run(call())


def request(port, method, path, body=""):
    """Return the raw HTTP response. Retry after a 503, as a client should."""

    def attempt():
        with socket.create_connection(("127.0.0.1", port), LIMIT_S) as connection, connection.makefile() as response:
            connection.sendall(f"{method} {path} HTTP/1.0\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
            return response.read()

    return until(attempt, holds=lambda response: "503 Service" not in response)


@contextlib.contextmanager
def locked(file, example=None):
    with contextlib.closing(sqlite3.connect(file, timeout=LIMIT_S)) as database:
        database.execute("BEGIN EXCLUSIVE")
        yield


@contextlib.contextmanager
def unavailable(file, example=None):
    os.rename(file, "away")
    os.mkdir(file)
    yield
    os.rmdir(file)
    os.rename("away", file)


@contextlib.contextmanager
def unwritable(file, example):
    """Make the program's writes fail, as they do on a full disk."""
    if not hasattr(resource, "prlimit"):
        pytest.skip("only Linux can limit the file size of another process")
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.prlimit(example.process.pid, resource.RLIMIT_FSIZE, (0, limits[1]))
    yield
    resource.prlimit(example.process.pid, resource.RLIMIT_FSIZE, limits)


@pytest.mark.long
@pytest.mark.parametrize(
    ("program", "scheme", "arguments"),
    [
        (AUDIT, "nats://", "publish a b"),
        (LINKS, "redis://", "0"),
        (QUEUE, "amqp://", "work"),
        (SCHEDULER, "zookeeper://", "ann"),
    ],
)
def test_a_malformed_address_is_permanent(start, program, scheme, arguments):
    with socket.create_server(("127.0.0.1", 0)) as own:
        port = own.getsockname()[1]
        for address in (f"{scheme}127.0.0.1:{port}x", f"{scheme}127.0.0.1:{port + 65536}", f"ftp://127.0.0.1:{port}"):
            start(program, address, *arguments.split()).fails_with("malformed|invalid connect url")


def test_rpc_works_in_an_accented_folder_and_ignores_an_http_proxy(start, tmp_path):
    folder = shutil.copytree(EXAMPLES, tmp_path / "Mes cours é: a=b")
    address = f"127.0.0.1:{start(RPC, '127.0.0.1:0', 'serve', folder=folder).port()}"
    with socket.create_server(("127.0.0.1", 0)) as silent:
        proxy = f"http://127.0.0.1:{silent.getsockname()[1]}"
        start(RPC, address, "adjust", "é", "vélo", "5", https_proxy=proxy, no_proxy="").expect("5 in stock")


@pytest.mark.long
def test_rpc_accepts_the_address_forms_of_grpc_and_uses_the_proxy_for_a_remote_host(start):
    port = start(RPC, "127.0.0.1:0", "serve").port()
    for prefix in ("ipv4:///", "dns:///"):
        start(RPC, f"{prefix}127.0.0.1:{port}", "adjust", "a", "b", "1").expect("1 in stock")
    start(RPC, f"http://127.0.0.1:{port}", "adjust", "a", "b", "1").fails_with("host:port")
    with socket.create_server(("127.0.0.1", 0)) as proxy:
        proxy.settimeout(LIMIT_S)
        variables = {"grpc_proxy": f"http://127.0.0.1:{proxy.getsockname()[1]}", "no_grpc_proxy": "localhost"}
        start(RPC, "inventory.invalid", "adjust", "a", "b", "1", **variables)
        with proxy.accept()[0] as connection:
            assert connection.recv(100).startswith(b"CONNECT inventory.invalid")


@pytest.mark.long
def test_rpc_retries_a_database_outage_but_not_a_corrupt_file(start):
    with locked("inventory.sqlite"):
        server = start(RPC, "127.0.0.1:0", "serve")
        server.expect("retrying.*locked")
    address = f"127.0.0.1:{server.port()}"
    for count, outage in enumerate((locked, unavailable, unwritable), start=1):
        with outage("inventory.sqlite", server):
            client = start(RPC, address, "adjust", outage.__name__, "bicycle", "1")
            client.expect("retrying after UNAVAILABLE: inventory.sqlite")
        client.expect(f"{count} in stock")
    start(RPC, address, "adjust", b"\xff", "bicycle", "1").fails_with("request_id")
    Path("inventory.sqlite").write_text("corrupt" * 100)
    start(RPC, address, "adjust", "last", "bicycle", "1").fails_with("not a database")
    start(RPC, "127.0.0.1:0", "serve").fails_with("not a database")


def test_audit_keeps_an_enlarged_stream_and_exits_after_a_wrong_password(start, nats_server):
    start(AUDIT, nats_server.url, "publish", "first", "text").expect("published")
    config = jetstream(nats_server, "stream_info", "AUDIT").config
    jetstream(nats_server, "update_stream", config, max_bytes=30_000_000)
    start(AUDIT, nats_server.url, "publish", "second", "text").expect("published")
    assert jetstream(nats_server, "stream_info", "AUDIT").config.max_bytes == 30_000_000
    start(AUDIT, nats_server.url.replace("@", "x@"), "publish", "third", "text").fails_with("authorization")


def test_audit_adds_events_with_any_header_or_a_reused_sequence_number_to_a_released_file(start, nats_server):
    sql("archive.sqlite", "CREATE TABLE events (id TEXT PRIMARY KEY, body BLOB)")
    sql("archive.sqlite", "INSERT INTO events VALUES ('#1', 'released')")
    statuses = ("paid", "100", "404", "408", "503")
    for _ in range(2):
        jetstream(nats_server, "add_stream", name="RENAMED", subjects=["audit.>"])
        for status in statuses:
            jetstream(nats_server, "publish", "audit.events", b"", headers={"Status": status})
        subscriber = start(AUDIT, nats_server.url, "subscribe", "archive")
        subscriber.expect("(stored .*){5}")
        subscriber.stop()
        jetstream(nats_server, "delete_stream", "RENAMED")
    assert sql("archive.sqlite", "SELECT count(*) FROM events") == [(11,)]


@pytest.mark.long
@pytest.mark.parametrize("outage", [locked, unwritable])
def test_audit_needs_no_redelivery_after_a_database_outage(start, nats_server, outage):
    start(AUDIT, nats_server.url, "publish", "first", "text").expect("published")
    jetstream(nats_server, "add_consumer", "AUDIT", durable_name="archive", max_deliver=1)
    subscriber = start(AUDIT, nats_server.url, "subscribe", "archive")
    subscriber.expect("stored first")
    with outage("archive.sqlite", subscriber):
        jetstream(nats_server, "publish", "audit.events", b"second")
        subscriber.expect("(retrying after (database|disk).*){2}")
    subscriber.expect("stored #2")
    jetstream(nats_server, "delete_consumer", "AUDIT", "archive")  # Its successor receives every event again.
    jetstream(nats_server, "publish", "audit.events", b"third")
    subscriber.expect("stored #3")
    assert sql("archive.sqlite", "SELECT count(*) FROM events") == [(3,)]


@pytest.mark.long
def test_audit_waits_for_a_full_stream_but_not_for_one_that_can_never_accept_the_event(start, nats_server):
    def publish(event_id, text="text"):
        return start(AUDIT, nats_server.url, "publish", event_id, text)

    settings = {"name": "AUDIT", "subjects": ["audit.events"], "max_msgs": 1, "max_msg_size": 100, "discard": "new"}
    jetstream(nats_server, "add_stream", **settings)
    publish("large", "x" * 200).fails_with("exceeds maximum")
    publish("binary", b"\xff").fails_with("utf-8")
    publish("first").expect("published")
    waiting = publish("second")
    waiting.expect("retrying.*maximum messages")
    jetstream(nats_server, "purge_stream", "AUDIT")
    waiting.expect("published")
    Path("corrupt.sqlite").write_text("corrupt" * 100)
    start(AUDIT, nats_server.url, "subscribe", "corrupt").fails_with("not a database")
    jetstream(nats_server, "update_stream", **settings | {"subjects": ["other"]})
    publish("third").fails_with("different configuration")
    jetstream(nats_server, "update_stream", **settings, sealed=True)
    publish("fourth").fails_with("sealed")


@pytest.mark.long
@pytest.mark.parametrize(
    ("settings", "cause"),
    [
        ("", "Is it enabled"),
        ("jetstream {store_dir: data, max_file: 1MB}", "insufficient storage"),
        ("jetstream {store_dir: data}, max_payload: 2010", "maximum payload"),  # Only the header exceeds the limit.
        (
            "jetstream {store_dir: data}, authorization {users: [{user: a, password: b, "
            'permissions: {publish: {deny: "audit.>"}}}]}',
            "permissions violation",
        ),
    ],
)
def test_audit_names_the_cause_if_the_configuration_of_the_server_refuses_it(start, nats_server, settings, cause):
    Path("nats.conf").write_text(settings + "\n")
    server = Example([nats_server.program.path, "-c", "nats.conf", "-a", "127.0.0.1", "-p", "-1"], dict(os.environ))
    try:
        address = server.expect(r"client connections on (\S+).*is ready")[1]
        publisher = start(AUDIT, f"nats://a:b@{address}", "publish", "first", "x" * 2000)
        if settings:
            publisher.fails_with(cause)
        else:  # A server without JetStream responds like one that is shutting down, so the program retries.
            publisher.expect(cause)
    finally:
        server.process.kill()
        server.process.wait()


@pytest.mark.long
def test_audit_takes_no_error_of_a_rolling_restart_for_permanent(start):
    with Nats(nodes=3).start(external=False) as cluster:
        urls = ",".join(node.url for node in cluster.nodes)
        subscribers = [start(AUDIT, urls, "subscribe", name) for name in ("ann", "bob", "carol")]
        for number, node in enumerate([*cluster.nodes, *cluster.nodes]):
            publisher = start(AUDIT, urls, "publish", f"event-{number}", "text")
            if number < 4:
                node.terminate()
            else:
                node.kill()
            node.restart()
            publisher.expect("published")
            for subscriber in subscribers:
                subscriber.expect(f"stored event-{number}")


@pytest.mark.long
def test_audit_waits_while_the_only_replica_of_its_stream_is_offline(start):
    with Nats(nodes=3).start(external=False) as cluster:
        start(AUDIT, cluster.nodes[0].url, "publish", "first", "text").expect("published")
        jetstream(cluster.nodes[0], "add_consumer", "AUDIT", durable_name="archive")
        leader = jetstream(cluster.nodes[0], "stream_info", "AUDIT").cluster.leader
        (host,) = [node for node in cluster.nodes if node.name == leader]
        host.terminate()
        subscriber = start(AUDIT, ",".join(node.url for node in cluster.nodes), "subscribe", "archive")
        subscriber.expect("retrying after [^\n]*code=500[^\n]*offline")
        host.restart()
        subscriber.expect("stored first")


@pytest.mark.long
def test_queue_uses_up_no_delivery_during_a_database_outage(start, amqp_url):
    with pika.BlockingConnection(pika.URLParameters(amqp_url)) as connection:
        arguments = {"x-queue-type": "quorum", "x-delivery-limit": 0}  # The first requeue would drop a job.
        connection.channel().queue_declare("texts", durable=True, arguments=arguments)
    file = "word_counts.sqlite"
    sql(file, "CREATE TABLE results (id TEXT PRIMARY KEY, words INTEGER)")
    sql(file, "INSERT INTO results VALUES ('released', 2)")
    start(QUEUE, amqp_url + ",", "submit", "restarted", "one two").expect("submitted")
    with unavailable(file):
        worker = start(QUEUE, amqp_url, "work")
        worker.expect("unable to open")
        worker.stop()
    worker = start(QUEUE, amqp_url + "?heartbeat=60", "work")
    worker.expect("restarted has 2 words")
    for outage, cause in ((locked, "is locked"), (unwritable, "disk I/O")):
        with outage(file, worker):
            start(QUEUE, amqp_url, "submit", outage.__name__, "one two")
            worker.expect(cause)
        worker.expect(f"{outage.__name__} has 2 words")
    assert dict(sql(file, "SELECT * FROM results")) == {"released": 2, "restarted": 2, "locked": 2, "unwritable": 2}


@pytest.mark.long
def test_queue_exits_after_a_refusal_or_with_a_corrupt_database(start, broker, amqp_url):
    start(QUEUE, amqp_url.replace("@", "x@"), "submit", "job", "text").fails_with("ACCESS_REFUSED")
    start(QUEUE, amqp_url + "-missing", "work").fails_with("NOT_ALLOWED")
    start(QUEUE, amqp_url, "submit", "job", b"\xff").fails_with("utf-8")
    start(QUEUE, amqp_url, "submit", b"\xff", "text").fails_with("utf-8")
    Path("word_counts.sqlite").write_text("corrupt" * 100)
    start(QUEUE, amqp_url, "work").fails_with("not a database")
    user = pika.URLParameters(amqp_url).virtual_host
    broker.cli(f"rabbitmqctl set_permissions -p {user} {user} '.*' '^$' '.*'")
    start(QUEUE, amqp_url, "submit", "job", "text").fails_with("ACCESS_REFUSED")


@pytest.mark.long
def test_queue_retries_a_connection_that_breaks_during_the_login(start, amqp_url):
    with Proxy(amqp_url) as network:
        network.cut_after(20, toward="server")
        producer = start(QUEUE, network.url, "submit", "job", "text")
        producer.expect("retrying after ProbableAuthenticationError")
        network.heal()
        producer.expect("submitted job")


def test_links_ignore_a_query_answer_head_and_follow_a_failover(start):
    with Redis().start(external=False) as first, Redis().start(external=False) as second:
        port = start(LINKS, f"{first.url},{second.url}", "0").port()
        with redis.from_url(first.url) as old, redis.from_url(second.url) as new:
            assert "200 OK" in request(port, "PUT", "/released?page=1", URL + "/other")
            assert "200 OK" in request(port, "PUT", "/released?page=2", URL)
            assert "200 OK" in request(port, "PUT", "/raft", URL)
            for path in ("/raft?utm_source=x", "/released?page=2"):
                assert f"Location: {URL}\n" in request(port, "GET", path)
            assert request(port, "HEAD", "/raft").endswith(f"Location: {URL}\n\n")
            old.replicaof("127.0.0.1", second.nodes[0].port)
            assert "200 OK" in request(port, "PUT", "/paxos", URL)
            assert new.keys("link:*") == [b"link:/paxos"]


@pytest.mark.long
def test_links_exit_without_access_but_outlast_a_full_store_and_a_bad_key(start):
    with Redis().start(external=False) as server, redis.from_url(server.url) as store:
        start(LINKS, server.url.replace("@", "x@"), "0").fails_with("password")
        start(LINKS, server.url + "?misspelled=1", "0").fails_with("misspelled")
        for setting in ("maxmemory", "min-replicas-to-write"):
            store.config_set(setting, 1)
            service = start(LINKS, server.url, "0")
            port = service.port()
            with socket.create_connection(("127.0.0.1", port), LIMIT_S) as connection:
                connection.sendall(f"PUT /raft HTTP/1.0\r\nContent-Length: {len(URL)}\r\n\r\n{URL}".encode())
                assert b"503 Service" in connection.recv(1000, socket.MSG_WAITALL)
            store.config_set(setting, 0)
        store.lpush("link:/list", "item")
        assert "500 Internal" in request(port, "GET", "/list")
        assert "200 OK" in request(port, "PUT", "/raft", URL)
        store.execute_command("ACL", "SETUSER", store.acl_whoami(), "-set")
        assert "500 Internal" in request(port, "PUT", "/paxos", URL)
        service.expect("permissions")
        for reader in (service, start(LINKS, server.url + ",", "0")):
            assert "302 Found" in request(reader.port(), "GET", "/raft")


@pytest.mark.long
def test_scheduler_outlasts_a_database_outage_but_exits_with_a_corrupt_file_or_without_permission(start):
    with ZooKeeper().start(external=False) as server:
        from kazoo.client import KazooClient
        from kazoo.security import READ_ACL_UNSAFE

        with locked("schedule.sqlite"):
            ann = start(SCHEDULER, server.url, "ann")
            ann.expect("retrying.*locked")
        ann.expect("tick with")
        ann.stop()
        Path("schedule.sqlite").write_text("corrupt" * 100)
        start(SCHEDULER, server.url, "ann").fails_with("not a database")
        with contextlib.closing(KazooClient(server.url.removeprefix("zookeeper://"))) as client:
            client.start(LIMIT_S)
            client.set_acls("/scheduler", READ_ACL_UNSAFE)
            client.stop()
        start(SCHEDULER, server.url, "ann").fails_with("NoAuthError")
