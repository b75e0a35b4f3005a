"""Decode Kafka's requests to produce and to join a group: https://kafka.apache.org/protocol."""

from __future__ import annotations

import struct
from collections.abc import Iterator

from labsupport.observe.wiretap.decoder import Decoder
from labsupport.observe.wiretap.events import WireEvent
from labsupport.observe.wiretap.kafka_fields import Batch, KafkaReader, Topics, batches
from labsupport.observe.wiretap.reader import (
    sized_message,
)

ANSWER = "ProduceResponse"  # The wiretap gives this name to a broker's response to a Produce request.
JOINS = "JoinGroup"  # The wiretap gives this name to a consumer's request to join its group, in either protocol.
# This maps the key of each type of request to its name and its first flexible version.
APIS = {
    0: ("Produce", 9),
    1: ("Fetch", 12),
    2: ("ListOffsets", 6),
    3: ("Metadata", 9),
    8: ("OffsetCommit", 8),
    9: ("OffsetFetch", 6),
    10: ("FindCoordinator", 3),
    11: ("JoinGroup", 6),
    12: ("Heartbeat", 4),
    13: ("LeaveGroup", 4),
    14: ("SyncGroup", 4),
    18: ("ApiVersions", 99),  # The header of this response never has tagged fields.
    22: ("InitProducerId", 2),
    24: ("AddPartitionsToTxn", 3),
    25: ("AddOffsetsToTxn", 3),
    26: ("EndTxn", 3),
    28: ("TxnOffsetCommit", 3),
    68: ("ConsumerGroupHeartbeat", 0),
    71: ("GetTelemetrySubscriptions", 0),
}


class HeaderReader:
    """Reads the headers of one connection's messages. A response has the type and the version of its request."""

    def __init__(self) -> None:
        self._pending: dict[int, tuple[int, int]] = {}

    def read(self, message: bytes, sent: bool) -> tuple[str, KafkaReader]:
        """Return the name of a message's request, and a reader for its body."""
        reader = KafkaReader(message, 4)
        if sent:
            key = reader.number("h")
            reader.version = reader.number("h")
            self._pending[reader.number("i")] = (key, reader.version)
            reader.string()  # Skip the client's ID, whose length always has two bytes.
        else:
            key, reader.version = self._pending.pop(reader.number("i"), (-1, 0))
        name, flexible_since = APIS.get(key, (f"Request{key}", 99))
        reader.is_flexible = reader.version >= flexible_since
        reader.skip_tags()
        return name, reader


def read_produce(reader: KafkaReader) -> tuple[str, str]:
    """Read the transactional ID and the `acks` setting, with which a Produce request begins."""
    transactional_id = reader.string() if reader.version >= 3 else ""
    acks = reader.number("h")
    return transactional_id, "all" if acks == -1 else str(acks)


def read_produced_batches(reader: KafkaReader, topics: Topics) -> Iterator[tuple[str, int, Batch]]:
    """Continue after `read_produce`, and yield each batch with its topic and partition."""
    reader.take(4)  # Skip the timeout.
    for _ in reader.structs():
        topic = reader.topic(topics, 13)
        for _ in reader.structs():
            partition = reader.number("i")
            for batch in batches(reader.blob()):
                yield topic, partition, batch


def count_records(request: bytes) -> int:
    """Return the number of records in a Produce request, whether or not they are compressed."""
    _, reader = HeaderReader().read(request, sent=True)
    read_produce(reader)
    return sum(batch.record_count for _, _, batch in read_produced_batches(reader, {}))


def read_join(reader: KafkaReader) -> tuple[str, int, int]:
    """Read a JoinGroup request's group, session timeout and rebalance timeout, which is the poll interval."""
    group = reader.string()
    session_timeout_ms = reader.number("i")
    return group, session_timeout_ms, reader.since(1, "i") or session_timeout_ms


def read_group_heartbeat(reader: KafkaReader) -> tuple[str, int, int]:
    """Read a ConsumerGroupHeartbeat request's group, member epoch and rebalance timeout, which is -1 if unchanged."""
    group = reader.string()
    reader.string()  # Skip the member's ID.
    epoch = reader.number("i")
    reader.string()  # Skip the IDs of the instance and of its rack.
    reader.string()
    return group, epoch, reader.number("i")


class KafkaDecoder(Decoder):
    """A decoder for Kafka. Each message starts with its size, and a correlation ID links a response to its request.

    Clients connect to the broker address in metadata responses, so that address is replaced by the tap's.
    """

    def __init__(self, who: str) -> None:
        super().__init__(who)
        self._headers = HeaderReader()
        self.other_taps: dict[str, str] = {}  # This holds the tap's address for each other broker of a cluster.

    def _decode(self, data: bytes, sent: bool) -> tuple[int, list[WireEvent]]:
        data = sized_message(data)  # Cut the data at the message's end, so that no field is read from the next one.
        size = len(data)
        if not size:
            return 0, []
        api, reader = self._headers.read(data, sent)
        if not sent:
            return size, [WireEvent(self.who, "other", False, ANSWER)] if api == "Produce" else []
        if api == "Produce":
            transactional_id, acks = read_produce(reader)
            words = (f"acks={acks}", "in a transaction") if transactional_id else (f"acks={acks}",)
            return size, [WireEvent(self.who, "publish", True, api, words, (data,))]
        if api in ("JoinGroup", "ConsumerGroupHeartbeat"):
            *_, interval_ms = read_join(reader) if api == "JoinGroup" else read_group_heartbeat(reader)
            if interval_ms >= 0:
                return size, [WireEvent(self.who, "other", True, JOINS, ("max.poll.interval.ms", str(interval_ms)))]
        return size, []

    def rewrite(self, message: bytes) -> bytes:
        for server, tap in {**self.other_taps, self.server: self.tap}.items():
            message = message.replace(_encode_address(server), _encode_address(tap))
        return message


def _encode_address(server: str) -> bytes:
    """Encode "HOST:PORT" as it appears in Kafka's responses."""
    host, _, port = server.rpartition(":")
    return host.encode() + struct.pack(">i", int(port))
