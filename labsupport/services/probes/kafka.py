"""Query Kafka for its brokers and leaders, using its wire protocol (https://kafka.apache.org/protocol)."""

from __future__ import annotations

import struct
from typing import NamedTuple

from labsupport.services.fields import KafkaCursor
from labsupport.services.probes import NotYet, connect

# These are the API keys that identify each type of request.
METADATA = 3
LEAVE_GROUP = 13
DESCRIBE_QUORUM = 55

METADATA_TOPIC = b"__cluster_metadata"
# This byte encodes an empty list of tagged fields. In Kafka's "flexible" request format, the header and every structure
# end with such a list.
NO_TAGS = b"\0"


class PartitionState(NamedTuple):
    """A broker's view of one partition. `leader` is a broker ID, or -1 during an election."""

    epoch: int
    leader: int
    in_sync: list[int]


def describe(port: int, topic: str = "", *, timeout_s: float = 0.3) -> tuple[set[int], dict[int, PartitionState]]:
    """Send a Metadata request. Return the ports of all brokers, and the state of each partition of `topic`."""
    named = _string(topic) if topic else b""
    answer = _ask(port, METADATA, 7, struct.pack(">i", bool(topic)) + named + b"\0", timeout_s)
    _throttle_time_ms = answer.number("i")
    brokers: set[int] = set()
    partitions: dict[int, PartitionState] = {}
    for _ in answer.structs():
        _number, _host = answer.number("i"), answer.string()
        brokers.add(answer.number("i"))
        _rack = answer.string()
    _cluster, _controller = answer.string(), answer.number("i")
    for _ in answer.structs():
        _error, _topic, _internal = answer.number("h"), answer.string(), answer.number("b")
        for _ in answer.structs():
            _error, partition = answer.number("h"), answer.number("i")
            leader, epoch = answer.number("i"), answer.number("i")
            _replicas, in_sync, _offline = answer.integers(), answer.integers(), answer.integers()
            partitions[partition] = PartitionState(epoch, leader, in_sync)
    return brokers, partitions


def metadata(port: int, topic: str = "", *, timeout_s: float = 0.3) -> tuple[set[int], dict[int, tuple[int, int]]]:
    """Return the ports of all brokers, and the leader epoch and leader ID of each partition of `topic`."""
    brokers, partitions = describe(port, topic, timeout_s=timeout_s)
    return brokers, {number: (state.epoch, state.leader) for number, state in partitions.items()}


class Quorum(NamedTuple):
    """The state of the Kafka controllers' Raft group. `log_ends` maps each controller's ID to its log end offset."""

    epoch: int
    leader: int
    log_ends: dict[int, int]


def quorum(port: int, *, timeout_s: float = 1.0) -> Quorum:
    """Send a DescribeQuorum request to a controller. Raise `NotYet` unless it is the active controller."""
    # In Kafka's compact encoding, an array or a string starts with its length plus one.
    one_element = bytes([2])
    topic_name = bytes([len(METADATA_TOPIC) + 1]) + METADATA_TOPIC
    partition = struct.pack(">i", 0) + NO_TAGS
    topic = topic_name + one_element + partition + NO_TAGS
    answer = _ask(port, DESCRIBE_QUORUM, 0, NO_TAGS + one_element + topic + NO_TAGS, timeout_s)
    answer.is_flexible = True
    answer.skip_tags()
    if error := answer.number("h"):
        raise NotYet(f"DescribeQuorum failed with error code {error}")
    _topic_count, _topic, _partition_count = answer.unsigned(), answer.string(), answer.unsigned()
    _partition, error = answer.number("i"), answer.number("h")
    if error:
        raise NotYet(f"DescribeQuorum failed with error code {error}")
    leader, epoch, _high_watermark = answer.number("i"), answer.number("i"), answer.number("q")
    log_ends = {}
    for _ in answer.structs():
        voter = answer.number("i")
        log_ends[voter] = answer.number("q")
    return Quorum(epoch, leader, log_ends)


def leave(port: int, group: str, member: str, *, timeout_s: float = 2.0) -> None:
    """Send a LeaveGroup request on behalf of a consumer that has crashed."""
    _ask(port, LEAVE_GROUP, 1, _string(group) + _string(member), timeout_s)


def _string(text: str) -> bytes:
    return struct.pack(">h", len(text.encode())) + text.encode()


def _ask(port: int, kind: int, version: int, body: bytes, timeout_s: float) -> KafkaCursor:
    request = struct.pack(">hhi", kind, version, 1) + _string("lab") + body
    with connect(port, timeout_s) as connection, connection.makefile("rb") as file:
        connection.sendall(struct.pack(">i", len(request)) + request)
        size = file.read(4)
        answer = file.read(struct.unpack(">i", size)[0]) if len(size) == 4 else b""
    if len(answer) < 8:
        raise EOFError("the connection was closed")
    return KafkaCursor(answer[4:])  # Skip the correlation ID.
