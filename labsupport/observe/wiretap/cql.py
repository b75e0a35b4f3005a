"""Decode version 4 of Cassandra's native protocol.

See https://github.com/apache/cassandra/blob/trunk/doc/native_protocol_v4.spec.
"""

from __future__ import annotations

import struct
from typing import NamedTuple

from labsupport.observe.wiretap.decoder import Decoder
from labsupport.observe.wiretap.events import WireEvent
from labsupport.observe.wiretap.reader import (
    Reader,
    UnreadableMessage,
)

HEADER_BYTES = 9
OPCODES = {
    0x00: "ERROR",
    0x01: "STARTUP",
    0x02: "READY",
    0x03: "AUTHENTICATE",
    0x05: "OPTIONS",
    0x06: "SUPPORTED",
    0x07: "QUERY",
    0x08: "RESULT",
    0x09: "PREPARE",
    0x0A: "EXECUTE",
    0x0B: "REGISTER",
    0x0C: "EVENT",
    0x0D: "BATCH",
    0x0E: "AUTH_CHALLENGE",
    0x0F: "AUTH_RESPONSE",
    0x10: "AUTH_SUCCESS",
}
STATEMENT_REQUESTS = ("QUERY", "EXECUTE", "BATCH")


class Statement(NamedTuple):
    """A statement with its bound values. `source` is its ID if it is prepared, and otherwise its text."""

    is_prepared: bool
    source: bytes
    values: list[bytes | None]


class Request(NamedTuple):
    statements: list[Statement]
    consistency: int | None = None
    serial_consistency: int | None = None


def read_frame(frame: bytes, sent: bool) -> tuple[str, bytes, Reader]:
    """Return the name of a complete frame's opcode, its stream ID, and a reader for its message."""
    version, flags, stream, opcode = struct.unpack_from(">BB2sB", frame)
    if version == 5:
        raise UnreadableMessage("it uses version 5 of Cassandra's protocol")
    if flags & 0x01:
        raise UnreadableMessage("it is compressed")
    reader = Reader(frame, HEADER_BYTES)
    if flags & 0x02 and not sent:  # Skip the tracing ID.
        reader.take(16)
    if flags & 0x08:  # Skip the warnings.
        for _ in range(reader.number("H")):
            reader.sized("H")
    if flags & 0x04:  # Skip the custom payload.
        for _ in range(reader.number("H")):
            reader.sized("H")
            reader.sized()
    return OPCODES.get(opcode, f"opcode {opcode}"), stream, reader


def read_request(name: str, reader: Reader) -> Request:
    """Read a QUERY, PREPARE, EXECUTE or BATCH request."""
    if name == "BATCH":
        reader.take(1)  # Skip the type of the batch.
        statements = []
        for _ in range(reader.number("H")):
            statement = _statement(reader, is_prepared=bool(reader.number("B")))
            statements.append(statement._replace(values=_values(reader)))
        return Request(statements, reader.number("H"))
    statement = _statement(reader, is_prepared=name == "EXECUTE")
    if name == "PREPARE":
        return Request([statement])
    consistency = reader.number("H")
    flags = reader.number("B")
    if flags & 0x01:
        statement = statement._replace(values=_values(reader, have_names=bool(flags & 0x40)))
    if flags & 0x04:  # Skip the page size.
        reader.take(4)
    if flags & 0x08:  # Skip the paging state.
        reader.sized()
    return Request([statement], consistency, reader.number("H") if flags & 0x10 else None)


def _statement(reader: Reader, is_prepared: bool) -> Statement:
    return Statement(is_prepared, reader.sized("H" if is_prepared else "i") or b"", [])


def _values(reader: Reader, have_names: bool = False) -> list[bytes | None]:
    values = []
    for _ in range(reader.number("H")):
        if have_names:
            reader.sized("H")
        values.append(reader.sized())
    return values


class CqlDecoder(Decoder):
    """Decodes CQL frames, and extracts the text of each query or the values of each prepared statement."""

    def _decode(self, data: bytes, sent: bool) -> tuple[int, list[WireEvent]]:
        size = HEADER_BYTES + int.from_bytes(data[5:HEADER_BYTES], "big")
        if len(data) < size:
            return 0, []
        name, stream, reader = read_frame(data[:size], sent)
        if sent and name in STATEMENT_REQUESTS:
            statement = "; ".join(map(_text, read_request(name, reader).statements))
            self.pending[stream] = statement
            return size, [WireEvent(self.who, "command", True, "QUERY", (statement,), reply=stream.decode("latin-1"))]
        if not sent and stream in self.pending:
            words = [self.pending.pop(stream)]
            if name == "ERROR":
                words.append("failed")
            return size, [WireEvent(self.who, "reply", False, "QUERY", tuple(words))]
        return size, [WireEvent(self.who, "other", sent, f"frame {data[4]}")]


def _text(statement: Statement) -> str:
    if not statement.is_prepared:
        return statement.source.decode(errors="replace")
    values = b", ".join(value or b"" for value in statement.values)
    return f"a prepared statement with {values.decode(errors='replace')}"
