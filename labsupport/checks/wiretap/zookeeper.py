"""Decode ZooKeeper's client protocol.

See https://github.com/apache/zookeeper/blob/master/zookeeper-jute/src/main/resources/zookeeper.jute.
"""

from __future__ import annotations

import struct

from labsupport.checks.wiretap.decoder import Decoder, sized_field, sized_message
from labsupport.checks.wiretap.events import WireEvent

# This maps ZooKeeper's opcodes to the names that a verdict shows. The variants of an operation share one name.
OPERATIONS = {
    1: "create",
    2: "delete",
    3: "exists",
    4: "get",
    8: "children",
    12: "children",
    15: "create",
    19: "create",
}
NOTIFICATION_XID = -1  # A watch notification has this request ID (xid), because it answers no request.
NO_NODE = "NONODE"
# This maps the common error codes in a response header to their names in ZooKeeper's `KeeperException.Code`.
ERRORS = {-101: NO_NODE, -103: "BADVERSION", -110: "NODEEXISTS", -111: "NOTEMPTY", -112: "SESSIONEXPIRED"}


class ZooKeeperDecoder(Decoder):
    """A decoder for ZooKeeper. Each message starts with its size, and an ID (xid) links a response to its request."""

    def __init__(self, who: str) -> None:
        super().__init__(who)
        # This records whether the session handshake, which is the first message in each direction, has been seen. The
        # key is True for data from the client, and False for data from the server.
        self.handshake_seen = {True: False, False: False}

    def _decode(self, data: bytes, sent: bool) -> tuple[int, list[WireEvent]]:
        data = sized_message(data)  # Cut the data at the message's end, so that no field is read from the next one.
        size = len(data)
        if not size:
            return 0, []
        if not self.handshake_seen[sent]:
            self.handshake_seen[sent] = True
            return size, [WireEvent(self.who, "other", sent, "connect")]
        (xid,) = struct.unpack_from(">i", data, 4)
        if sent:
            (opcode,) = struct.unpack_from(">i", data, 8)
            if opcode not in OPERATIONS:
                return size, []
            self.pending[xid] = (OPERATIONS[opcode], self._text(data, 12))
            return size, [WireEvent(self.who, "command", True, OPERATIONS[opcode], self.pending[xid])]
        if xid == NOTIFICATION_XID:
            return size, [WireEvent(self.who, "reply", False, "changed", ("changed", self._text(data, 28)))]
        words = self.pending.pop(xid, ())
        if not words:
            return size, []
        (error_code,) = struct.unpack_from(">i", data, 16)
        if error_code:
            words = (*words, ERRORS.get(error_code, f"error {error_code}"))
        elif words[0] == "create":
            words = ("create", self._text(data, 20))  # The response has the full path, with any sequence number.
        return size, [WireEvent(self.who, "reply", False, words[0], words)]

    @staticmethod
    def _text(data: bytes, at: int) -> str:
        return sized_field(data, at).decode(errors="replace")
