"""Replace the broker addresses in one Kafka response: https://kafka.apache.org/protocol.

Each layout below walks through a response up to its last address. Searching for an address's bytes would be shorter,
but would corrupt a record that happens to contain them.

Other responses name hosts too, but not brokers: controllers, group members, Kafka Streams instances and hosts in ACLs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import NamedTuple

from labsupport.services.network.discovery import Reroute

PRODUCE = 0
UUID_BYTES = 16
NODE_ENDPOINTS_TAG = 0


class Reader:
    """A cursor over the fields of a message. Its methods raise `ValueError` if the message is malformed.

    In the "flexible" versions of a message, lengths are varints, and every structure ends with tagged fields.
    """

    def __init__(self, data: bytes, flexible: bool) -> None:
        self.data = data
        self.flexible = flexible
        self.offset = 0

    def take(self, size: int) -> bytes:
        if self.offset + size > len(self.data):
            raise ValueError("the message ends inside a field")
        self.offset += size
        return self.data[self.offset - size : self.offset]

    def integer(self, size: int) -> int:
        return int.from_bytes(self.take(size), "big", signed=True)

    def varint(self) -> int:
        value = 0
        for shift in range(0, 35, 7):
            (byte,) = self.take(1)
            value |= (byte & 0x7F) << shift
            if byte < 0x80:
                return value
        raise ValueError("a varint is longer than five bytes")

    def length(self, size: int) -> int:
        """Read a length, which has `size` bytes unless the version is flexible. Return 0 for null."""
        return max(0, self.varint() - 1 if self.flexible else self.integer(size))

    def string(self) -> bytes:
        return self.take(self.length(2))

    def skip_tags(self) -> None:
        for _ in range(self.varint() if self.flexible else 0):
            self.varint()
            self.take(self.varint())

    def structures(self) -> Iterator[None]:
        """Yield at the start of each structure of an array. The caller reads its fields, except the tagged ones."""
        for _ in range(self.length(4)):
            yield
            self.skip_tags()


class _Editor(Reader):
    """A reader that also builds a copy of the message with other addresses."""

    def __init__(self, data: bytes, flexible: bool, reroute: Reroute) -> None:
        super().__init__(data, flexible)
        self._reroute = reroute
        self._parts: list[bytes] = []
        self._copied_to = 0

    def address(self) -> None:
        """Read a node ID, a host and a port, and replace the last two."""
        self.take(4)
        start = self.offset
        host = self.string().decode()
        port = self.integer(4)
        if not host or not 0 < port < 65536:  # An error response has an empty host and the port -1.
            return
        host, port = self._reroute((host, port))
        name = host.encode()
        length = _varint(len(name) + 1) if self.flexible else len(name).to_bytes(2, "big")
        self._replace(start, length + name + port.to_bytes(4, "big"))

    def endpoints(self) -> None:
        """Edit NodeEndpoints, with which a former leader directs a client to the new one."""
        for _ in self.structures():
            self.address()
            self.string()  # Rack

    def tagged_endpoints(self) -> None:
        """Edit the tagged fields that end a response, which may include NodeEndpoints."""
        for _ in range(self.varint()):
            tag = self.varint()
            start = self.offset
            field = _Editor(self.take(self.varint()), self.flexible, self._reroute)
            if tag == NODE_ENDPOINTS_TAG:
                field.endpoints()
                edited = field.result()
                self._replace(start, _varint(len(edited)) + edited)

    def result(self) -> bytes:
        return b"".join([*self._parts, self.data[self._copied_to :]])

    def _replace(self, start: int, replacement: bytes) -> None:
        self._parts += [self.data[self._copied_to : start], replacement]
        self._copied_to = self.offset


def _varint(value: int) -> bytes:
    return bytes([value]) if value < 0x80 else bytes([value & 0x7F | 0x80]) + _varint(value >> 7)


# ---- Layouts. The comments give the protocol's names of the skipped fields.


def _metadata(body: _Editor, version: int) -> None:
    if version >= 3:
        body.take(4)  # ThrottleTimeMs
    for _ in body.structures():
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
        for _ in body.structures():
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
    for _ in body.structures():
        body.address()
        body.string()  # Rack
        if version >= 2:
            body.take(1)  # IsFenced


def _produce(body: _Editor, version: int) -> None:
    for _topic in body.structures():
        body.take(UUID_BYTES if version >= 13 else body.length(2))  # TopicId or Name
        for _partition in body.structures():
            body.take(4 + 2 + 8 + 8 + 8)  # Index, ErrorCode, BaseOffset, LogAppendTimeMs, LogStartOffset
            for _record_error in body.structures():
                body.take(4)  # BatchIndex
                body.string()  # BatchIndexErrorMessage
            body.string()  # ErrorMessage
    body.take(4)  # ThrottleTimeMs
    body.tagged_endpoints()


def _fetch(body: _Editor, version: int) -> None:
    body.take(4 + 2 + 4)  # ThrottleTimeMs, ErrorCode, SessionId
    for _ in _partitions(body):
        body.take(2 + 8 + 8 + 8)  # ErrorCode, HighWatermark, LastStableOffset, LogStartOffset
        for _aborted_transaction in body.structures():
            body.take(8 + 8)  # ProducerId, FirstOffset
        body.take(4)  # PreferredReadReplica
        body.take(body.length(4))  # Records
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
        body.take(body.length(4))  # Records
        for _acquired_records in body.structures():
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


def _partitions(body: Reader) -> Iterator[None]:
    for _topic in body.structures():
        body.take(UUID_BYTES)  # TopicId
        for _partition in body.structures():
            body.take(4)  # PartitionIndex
            yield


def _skip_error(body: Reader) -> None:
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
