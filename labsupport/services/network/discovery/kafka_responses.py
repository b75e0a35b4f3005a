"""Replace the broker addresses in one Kafka response: https://kafka.apache.org/protocol.

Each layout below walks through a response up to its last address. Searching for an address's bytes would be shorter,
but would corrupt a record that happens to contain them.

Other responses name hosts too, but not brokers: controllers, group members, Kafka Streams instances and hosts in ACLs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import NamedTuple

from labsupport.services.fields import KafkaCursor
from labsupport.services.network.discovery import Reroute

PRODUCE = 0
UUID_BYTES = 16
NODE_ENDPOINTS_TAG = 0


class _Editor(KafkaCursor):
    """A cursor that also builds a copy of the message with other addresses."""

    def __init__(self, data: bytes, is_flexible: bool, reroute: Reroute) -> None:
        super().__init__(data)
        self.is_flexible = is_flexible
        self._reroute = reroute
        self._parts: list[bytes] = []
        self._copied_to = 0

    def address(self) -> None:
        """Read a node ID, a host and a port, and replace the last two."""
        self.take(4)
        start = self.at
        host = self.blob("h").decode()
        port = self.number("i")
        if not host or not 0 < port < 65536:  # An error response has an empty host and the port -1.
            return
        host, port = self._reroute((host, port))
        name = host.encode()
        length = _varint(len(name) + 1) if self.is_flexible else len(name).to_bytes(2, "big")
        self._replace(start, length + name + port.to_bytes(4, "big"))

    def endpoints(self) -> None:
        """Edit NodeEndpoints, with which a former leader directs a client to the new one."""
        for _ in self.structs():
            self.address()
            self.string()  # Rack

    def tagged_endpoints(self) -> None:
        """Edit the tagged fields that end a response, which may include NodeEndpoints."""
        for _ in range(self.unsigned()):
            tag = self.unsigned()
            start = self.at
            field = _Editor(self.take(self.unsigned()), self.is_flexible, self._reroute)
            if tag == NODE_ENDPOINTS_TAG:
                field.endpoints()
                edited = field.result()
                self._replace(start, _varint(len(edited)) + edited)

    def result(self) -> bytes:
        return b"".join([*self._parts, self.data[self._copied_to :]])

    def _replace(self, start: int, replacement: bytes) -> None:
        self._parts += [self.data[self._copied_to : start], replacement]
        self._copied_to = self.at


def _varint(value: int) -> bytes:
    return bytes([value]) if value < 0x80 else bytes([value & 0x7F | 0x80]) + _varint(value >> 7)


# ---- Layouts. The comments give the protocol's names of the skipped fields.


def _metadata(body: _Editor, version: int) -> None:
    if version >= 3:
        body.take(4)  # ThrottleTimeMs
    for _ in body.structs():
        body.address()
        if version >= 1:
            body.string()  # Rack


def _find_coordinator(body: _Editor, version: int) -> None:
    if version == 0:
        body.take(2)  # ErrorCode
        body.address()
    elif version <= 3:
        body.take(4)  # ThrottleTimeMs
        _skip_error(body)
        body.address()
    else:
        body.take(4)  # ThrottleTimeMs
        for _ in body.structs():
            body.string()  # Key
            body.address()
            _skip_error(body)


def _describe_cluster(body: _Editor, version: int) -> None:
    body.take(4)  # ThrottleTimeMs
    _skip_error(body)
    if version >= 1:
        body.take(1)  # EndpointType
    body.string()  # ClusterId
    body.take(4)  # ControllerId
    for _ in body.structs():
        body.address()
        body.string()  # Rack
        if version >= 2:
            body.take(1)  # IsFenced


def _produce(body: _Editor, version: int) -> None:
    for _topic in body.structs():
        if version >= 13:
            body.take(UUID_BYTES)  # TopicId
        else:
            body.string()  # Name
        for _partition in body.structs():
            body.take(4 + 2 + 8 + 8 + 8)  # Index, ErrorCode, BaseOffset, LogAppendTimeMs, LogStartOffset
            for _record_error in body.structs():
                body.take(4)  # BatchIndex
                body.string()  # BatchIndexErrorMessage
            body.string()  # ErrorMessage
    body.take(4)  # ThrottleTimeMs
    body.tagged_endpoints()


def _fetch(body: _Editor, version: int) -> None:
    body.take(4 + 2 + 4)  # ThrottleTimeMs, ErrorCode, SessionId
    for _ in _partitions(body):
        body.take(2 + 8 + 8 + 8)  # ErrorCode, HighWatermark, LastStableOffset, LogStartOffset
        for _aborted_transaction in body.structs():
            body.take(8 + 8)  # ProducerId, FirstOffset
        body.take(4)  # PreferredReadReplica
        body.blob()  # Records
    body.tagged_endpoints()


def _share_fetch(body: _Editor, version: int) -> None:
    body.take(4)  # ThrottleTimeMs
    _skip_error(body)
    if version >= 1:
        body.take(4)  # AcquisitionLockTimeoutMs
    for _ in _partitions(body):
        _skip_error(body)
        _skip_error(body)  # AcknowledgeErrorCode, AcknowledgeErrorMessage
        body.take(4 + 4)  # CurrentLeader
        body.skip_tags()
        body.blob()  # Records
        for _acquired_records in body.structs():
            body.take(8 + 8 + 2)  # FirstOffset, LastOffset, DeliveryCount
    body.endpoints()


def _share_acknowledge(body: _Editor, version: int) -> None:
    body.take(4)  # ThrottleTimeMs
    _skip_error(body)
    if version >= 2:
        body.take(4)  # AcquisitionLockTimeoutMs
    for _ in _partitions(body):
        _skip_error(body)
        body.take(4 + 4)  # CurrentLeader
        body.skip_tags()
    body.endpoints()


def _partitions(body: KafkaCursor) -> Iterator[None]:
    for _topic in body.structs():
        body.take(UUID_BYTES)  # TopicId
        for _partition in body.structs():
            body.take(4)  # PartitionIndex
            yield


def _skip_error(body: KafkaCursor) -> None:
    body.take(2)  # ErrorCode
    body.string()  # ErrorMessage


class Layout(NamedTuple):
    """A response type, with its first version that has addresses, its first flexible one and its newest known one."""

    name: str
    edit: Callable[[_Editor, int], None]
    first: int
    flexible: int
    newest: int


# The keys are API keys. A test compares this table with the message definitions in the pinned Kafka's JAR file.
LAYOUTS = {
    PRODUCE: Layout("Produce", _produce, first=10, flexible=9, newest=13),
    1: Layout("Fetch", _fetch, first=16, flexible=12, newest=18),
    3: Layout("Metadata", _metadata, first=0, flexible=9, newest=13),
    10: Layout("FindCoordinator", _find_coordinator, first=0, flexible=3, newest=6),
    60: Layout("DescribeCluster", _describe_cluster, first=0, flexible=0, newest=2),
    78: Layout("ShareFetch", _share_fetch, first=0, flexible=0, newest=2),
    79: Layout("ShareAcknowledge", _share_acknowledge, first=0, flexible=0, newest=2),
}


def rewrite(response: bytes, layout: Layout, version: int, reroute: Reroute) -> bytes:
    """Return `response`, which starts at its correlation ID, with each broker address passed through `reroute`.

    Raises:
        ValueError: The response is malformed, or its version is unknown.
    """
    if version > layout.newest:
        raise ValueError(f"the newest supported version is {layout.newest}")
    editor = _Editor(response, version >= layout.flexible, reroute)
    editor.take(4)  # CorrelationId
    editor.skip_tags()
    layout.edit(editor, version)
    return editor.result()
