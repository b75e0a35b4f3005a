"""Decode ZooKeeper's client protocol.

See https://github.com/apache/zookeeper/blob/master/zookeeper-jute/src/main/resources/zookeeper.jute.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator
from typing import NamedTuple

from labsupport.observe.wiretap.decoder import Decoder
from labsupport.observe.wiretap.events import WireEvent
from labsupport.observe.wiretap.reader import (
    Reader,
    UnreadableMessage,
    sized_message,
)

# This maps ZooKeeper's opcodes to the names that a verdict shows. The variants of an operation share one name.
OPERATIONS = {
    -11: "closeSession",
    1: "create",
    2: "delete",
    3: "exists",
    4: "getData",
    5: "setData",
    8: "getChildren",
    9: "sync",
    11: "ping",
    12: "getChildren",
    13: "check",
    14: "multi",
    15: "create",
    19: "create",
    21: "create",
    100: "auth",
    101: "setWatches",
}
WITHOUT_PATH = ("closeSession", "ping", "multi", "auth", "setWatches")
# Only these operations give events, under these names.
EVENT_NAMES = {"create": "create", "delete": "delete", "exists": "exists", "getData": "get", "getChildren": "children"}
CREATE_WITH_TTL = 21
RESULTS_WITH_STAT = (5, 15, 19, 21)  # In a `multi`, the results of these opcodes end with the znode's metadata.
STAT_BYTES = 68
FAILED = -1  # Each result of a failed `multi` has this in place of an opcode.
NOTIFICATION_XID = -1  # A watch notification has this request ID (xid), because it answers no request.
NO_NODE = "NONODE"
# This maps the common error codes in a response header to their names in ZooKeeper's `KeeperException.Code`.
ERRORS = {-101: NO_NODE, -103: "BADVERSION", -110: "NODEEXISTS", -111: "NOTEMPTY", -112: "SESSIONEXPIRED"}


class Handshake(NamedTuple):
    timeout_ms: int
    session: int


class Notification(NamedTuple):
    event_type: int
    path: str


@dataclasses.dataclass
class Operation:
    """A request, to which the reader adds the result when the response arrives. A `multi` consists of `parts`."""

    name: str
    path: str = ""
    data: bytes = b""
    mode: int = 0
    version: int = -1
    watch: bool = False
    parts: tuple[Operation, ...] = ()
    children: tuple[str, ...] = ()
    error: str = ""


class ZooKeeperReader:
    """Reads the complete messages of one connection. The first one in each direction is the session's handshake."""

    def __init__(self) -> None:
        self._handshakes: set[bool] = set()
        self._pending: dict[int, Operation] = {}

    def read(self, message: bytes, sent: bool) -> Handshake | Notification | Operation:
        reader = Reader(message, 4)
        if sent not in self._handshakes:
            self._handshakes.add(sent)
            reader.take(12 if sent else 4)
            return Handshake(reader.number("i"), reader.number("Q"))
        xid = reader.number("i")
        if sent:
            self._pending[xid] = _read_request(reader.number("i"), reader)
            return self._pending[xid]
        reader.take(8)  # Skip the transaction ID.
        error_code = reader.number("i")
        if xid == NOTIFICATION_XID:
            event_type = reader.number("i")
            reader.take(4)  # Skip the state of the session.
            return Notification(event_type, reader.text())
        operation = self._pending.pop(xid, Operation("ping"))  # All pings have the same xid.
        if error_code:
            for failed in (operation, *operation.parts):
                failed.error = _error_name(error_code)
        else:
            _read_result(operation, reader)
        return operation


def _read_request(opcode: int, reader: Reader, is_part: bool = False) -> Operation:
    name = OPERATIONS.get(opcode, f"operation {opcode}")
    has_path = opcode in OPERATIONS and name not in WITHOUT_PATH
    if is_part and not has_path:
        raise UnreadableMessage(f"it is a multi that contains {name}")
    operation = Operation(name, reader.text() if has_path else "")
    if name in ("create", "setData"):
        operation.data = reader.sized() or b""
    if name == "create":
        for _ in range(reader.number("i")):  # Skip the permissions, the scheme and the ID of each ACL entry.
            reader.take(4)
            reader.sized()
            reader.sized()
        operation.mode = reader.number("i")
        reader.take(8 if opcode == CREATE_WITH_TTL else 0)
    elif name in ("delete", "setData", "check"):
        operation.version = reader.number("i")
    elif name in ("exists", "getData", "getChildren"):
        operation.watch = bool(reader.number("B"))
    elif name == "multi":
        operation.parts = tuple(_read_request(inner, reader, is_part=True) for inner in _multi_opcodes(reader))
    return operation


def _read_result(operation: Operation, reader: Reader) -> None:
    if operation.name == "create":
        operation.path = reader.text()  # The response has the full path, with any sequence number.
    elif operation.name == "getData":
        operation.data = reader.sized() or b""
    elif operation.name == "getChildren":
        operation.children = tuple(reader.text() for _ in range(reader.number("i")))
    elif operation.name == "multi":
        for part, opcode in zip(operation.parts, _multi_opcodes(reader), strict=False):
            if opcode == FAILED:
                code = reader.number("i")
                part.error = _error_name(code) if code else "rolled back"
            else:
                _read_result(part, reader)
                reader.take(STAT_BYTES if opcode in RESULTS_WITH_STAT else 0)


def _multi_opcodes(reader: Reader) -> Iterator[int]:
    """Yield the opcode of each part of a `multi` or of its response. The caller reads the part's fields."""
    while True:
        opcode = reader.number("i")
        is_done = reader.number("B")
        reader.take(4)  # Skip the error code, which a failed part repeats.
        if is_done:
            return
        yield opcode


def _error_name(code: int) -> str:
    return ERRORS.get(code, f"error {code}")


class ZooKeeperDecoder(Decoder):
    """A decoder for ZooKeeper. Each message starts with its size, and an ID (xid) links a response to its request."""

    def __init__(self, who: str) -> None:
        super().__init__(who)
        self._reader = ZooKeeperReader()

    def _decode(self, data: bytes, sent: bool) -> tuple[int, list[WireEvent]]:
        data = sized_message(data)  # Cut the data at the message's end, so that no field is read from the next one.
        size = len(data)
        if not size:
            return 0, []
        message = self._reader.read(data, sent)
        if isinstance(message, Handshake):
            return size, [WireEvent(self.who, "other", sent, "connect")]
        if isinstance(message, Notification):
            return size, [WireEvent(self.who, "reply", False, "changed", ("changed", message.path))]
        return size, [self._event(each, sent) for each in (message, *message.parts) if each.name in EVENT_NAMES]

    def _event(self, operation: Operation, sent: bool) -> WireEvent:
        name = EVENT_NAMES[operation.name]
        words = (name, operation.path, operation.error) if operation.error else (name, operation.path)
        return WireEvent(self.who, "command" if sent else "reply", sent, name, words)
