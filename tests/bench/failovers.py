"""Measure how long writes fail after a cluster's leader is killed, given the ports of its nodes.

Each system has a setup function in `SYSTEMS`, which takes the ports and the password and creates something to write to.
It returns the leader's index and a write function that raises unless a node acknowledges the write. An acknowledged
write is as durable as the system promises: it is on a majority of the nodes or, for Redis, on the new primary.
"""

from __future__ import annotations

import base64
import itertools
import json
import struct
import time
from collections.abc import Callable, Sequence

from labsupport.services import Etcd, Kafka, Nats, RabbitMQ, Redis, ZooKeeper
from labsupport.services.probes import NotYet, connect, http, kafka, patient, resp
from labsupport.services.probes import nats as wire_nats
from labsupport.services.zookeeper import srvr
from tests.bench.floors_by_hand import amqp_channel

Write = Callable[[int, float], object]
RETRYABLE_ERRORS = (OSError, EOFError, ValueError, KeyError, NotYet)
LIMIT_S = 90.0
EXISTS, SYNC, CLOSE = 3, 9, -11  # These are ZooKeeper's operation codes.
SESSION_MS = 4000
KEY = base64.b64encode(b"bench").decode()


def failover_ms(kind: type, ports: Sequence[int], password: str, kill: Callable[[int], object]) -> float:
    """Return the milliseconds from killing the leader to the first write that a surviving node acknowledges.

    Args:
        kill: A function that immediately kills the node with the given index.
    """
    leader, write = SYSTEMS[kind](ports, password)
    survivors = itertools.cycle([port for index, port in enumerate(ports) if index != leader])
    kill(leader)
    began = time.perf_counter()
    _retry(lambda timeout_s: write(next(survivors), timeout_s), 0.1)
    return (time.perf_counter() - began) * 1000


def _retry(operation: Callable[[float], object], first_s: float = 1.0) -> object:
    attempt, deadline = patient(operation, first_s=first_s), time.monotonic() + LIMIT_S
    while True:
        try:
            return attempt()
        except RETRYABLE_ERRORS:
            if time.monotonic() > deadline:
                raise
        time.sleep(0.002)


def _find_leader(ports: Sequence[int], is_leader: Callable[[int, float], bool]) -> int:
    """Wait until a node is the leader, and return its index."""

    def find(timeout_s: float) -> int:
        for index, port in enumerate(ports):
            if is_leader(port, timeout_s):
                return index
        raise NotYet("there is no leader")

    return _retry(find)


def set_up_nats(ports: Sequence[int], password: str) -> tuple[int, Write]:
    """Create a stream with a replica on each node. Return the stream's leader and a function that publishes to it."""

    def create(timeout_s: float) -> int:
        with wire_nats.NatsConnection(f"nats://lab:{password}@127.0.0.1:{ports[0]}", timeout_s) as client:
            stream_config = {"name": "bench", "subjects": ["bench"], "num_replicas": len(ports), "storage": "file"}
            client.jetstream("STREAM.CREATE.bench", stream_config, timeout_s=timeout_s)
            return int(client.jetstream("STREAM.INFO.bench", timeout_s=timeout_s)["cluster"]["leader"][-1])

    def write(port: int, timeout_s: float) -> None:
        with wire_nats.NatsConnection(f"nats://lab:{password}@127.0.0.1:{port}", timeout_s) as client:
            if "seq" not in json.loads(client.request("bench", b"1")):
                raise NotYet

    leader = _retry(create)
    _retry(lambda timeout_s: write(ports[leader], timeout_s))
    return leader, write


def set_up_redis(ports: Sequence[int], password: str) -> tuple[int, Write]:
    """Return the primary and a write function. A replica rejects writes until the sentinels promote it."""

    def execute(port: int, timeout_s: float, *command: str):
        with resp.connected(port, password, timeout_s=timeout_s) as client:
            return client.execute_command(*command)

    leader = _find_leader(ports, lambda port, timeout_s: execute(port, timeout_s, "ROLE")[0] == "master")
    return leader, lambda port, timeout_s: execute(port, timeout_s, "SET", "bench", "1")


def set_up_etcd(ports: Sequence[int], _password: str) -> tuple[int, Write]:
    def is_leader(port: int, timeout_s: float) -> bool:
        status = http.request(port, "/v3/maintenance/status", {}, timeout_s=timeout_s)
        return status.get("leader") == status["header"]["member_id"]

    def write(port: int, timeout_s: float) -> None:
        http.request(port, "/v3/kv/put", {"key": KEY, "value": KEY}, timeout_s=timeout_s)

    return _find_leader(ports, is_leader), write


def set_up_rabbitmq(ports: Sequence[int], password: str) -> tuple[int, Write]:
    """Declare a quorum queue on the first node, which becomes its leader. Return that node and a publish function."""

    def write(port: int, _timeout_s: float) -> None:
        with amqp_channel(port, password) as channel:
            channel.queue_declare("bench", durable=True, arguments={"x-queue-type": "quorum"})
            channel.basic_publish("", "bench", b"1", mandatory=True)

    write(ports[0], 5.0)
    return 0, write


def new_session(port: int, timeout_s: float) -> None:
    """Open a ZooKeeper session, which needs a quorum, sync with the leader, read, and close. No znode is changed."""
    with connect(port, timeout_s) as connection, connection.makefile("rb") as responses:

        def call(body: bytes) -> bytes:
            connection.sendall(struct.pack(">i", len(body)) + body)
            return _read(responses)

        hello = call(struct.pack(">iqiqi16s?", 0, 0, SESSION_MS, 0, 16, b"", False))
        _protocol, granted_ms, _session_id = struct.unpack_from(">iiq", hello)
        if granted_ms <= 0:
            raise NotYet("the server refused the session")
        root = struct.pack(">i1s", 1, b"/")
        for number, (kind, body) in enumerate([(SYNC, root), (EXISTS, root + b"\0"), (CLOSE, b"")], start=1):
            _number, _zxid, error = struct.unpack_from(">iqi", call(struct.pack(">ii", number, kind) + body))
            if error:
                raise NotYet(f"the server responded with error {error}")


def _read(file) -> bytes:
    size = file.read(4)
    body = file.read(struct.unpack(">i", size)[0]) if len(size) == 4 else b""
    if not body:
        raise EOFError("the connection was closed")
    return body


def set_up_zookeeper(ports: Sequence[int], _password: str) -> tuple[int, Write]:
    """Return the leader and a write function. Creating a session counts as a write, because it needs a quorum."""

    def is_leader(port: int, timeout_s: float) -> bool:
        return srvr(port, timeout_s).get("Mode") == "leader"

    return _find_leader(ports, is_leader), new_session


def set_up_kafka(ports: Sequence[int], _password: str) -> tuple[int, Write]:
    """Create a topic with a replica on each broker. Return its partition's leader and a function that produces to it.

    The producer finds the new leader by itself. Its backoff intervals are short, so that they add little to the result.
    """
    # The import is local because the client library is installed when Kafka is first started.
    from confluent_kafka import Producer
    from confluent_kafka.admin import AdminClient, NewTopic

    servers = {"bootstrap.servers": ",".join(f"127.0.0.1:{port}" for port in ports), "log_level": 0}
    topic = NewTopic("bench", num_partitions=1, replication_factor=len(ports))
    admin = AdminClient(servers)  # Keep a reference, or the client is destroyed before the response arrives.
    admin.create_topics([topic], operation_timeout=30)["bench"].result(60)
    interval_settings = ("retry.backoff.ms", "reconnect.backoff.ms", "topic.metadata.refresh.fast.interval.ms")
    other_settings = {"retry.backoff.max.ms": 100, "reconnect.backoff.max.ms": 100, "linger.ms": 0, "acks": "all"}
    producer = Producer({**servers, **dict.fromkeys(interval_settings, 50), **other_settings})

    def write(_port: int, _timeout_s: float) -> None:
        errors = []
        producer.produce("bench", b"1", on_delivery=lambda error, _message: errors.append(error))
        if producer.flush(LIMIT_S) or errors != [None]:
            raise NotYet(str(errors))

    _retry(lambda timeout_s: write(0, timeout_s))
    leader = kafka.metadata(ports[0], "bench", timeout_s=5.0)[1][0][1]
    return leader - 1, write


SYSTEMS = {
    Nats: set_up_nats,
    Redis: set_up_redis,
    Etcd: set_up_etcd,
    RabbitMQ: set_up_rabbitmq,
    ZooKeeper: set_up_zookeeper,
    Kafka: set_up_kafka,
}
