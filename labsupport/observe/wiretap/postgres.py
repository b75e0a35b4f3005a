"""Decode PostgreSQL's frontend/backend protocol: https://www.postgresql.org/docs/current/protocol.html."""

from __future__ import annotations

from typing import NamedTuple

from labsupport.observe.wiretap.decoder import Decoder
from labsupport.observe.wiretap.events import Kind, WireEvent
from labsupport.observe.wiretap.reader import (
    MalformedMessage,
    Reader,
    UnreadableMessage,
)

# A client may send these codes in place of a protocol version, to ask for TLS or for GSSAPI encryption.
ENCRYPTION_REQUESTS = (80877103, 80877104)
LENGTH_BYTES = 4
STARTUP = b"startup"  # This stands for the type of the StartupMessage, which has no type byte.
READY = b"Z"
# This maps Parse, Bind, Execute, Sync and Query to the types of the responses that complete them.
COMPLETED_BY = {b"P": (b"1",), b"B": (b"2",), b"E": (b"C", b"I", b"s"), b"S": (READY,), b"Q": (READY,)}


class Parameter(NamedTuple):
    """A bound value. `binary_type` is the OID of its type if it is in binary format, and 0 for text or if unknown."""

    value: bytes | None
    binary_type: int


class Statement(NamedTuple):
    sql: bytes
    parameters: list[Parameter]


class Message(NamedTuple):
    """A message with its type byte. Query, Parse and Bind have a statement."""

    size: int
    kind: bytes = b""
    body: bytes = b""
    statement: Statement | None = None

    def fields(self) -> dict[bytes, bytes]:
        """Return the fields of an error or a notice by their codes."""
        return {field[:1]: field[1:] for field in self.body.split(b"\0")}


class PostgresReader:
    """Reads the messages of one connection, and remembers its prepared statements."""

    def __init__(self) -> None:
        self._has_started = False
        self._awaits_encryption_response = False
        self._prepared: dict[bytes, tuple[bytes, list[int]]] = {}  # Each has its text and its parameters' types.

    def read(self, data: bytes, sent: bool) -> Message:
        """Read the first message in `data`. Its size is 0 if it is incomplete."""
        if not sent and self._awaits_encryption_response:
            if data[:1] != b"N":
                raise UnreadableMessage("the connection is encrypted")
            self._awaits_encryption_response = False
            return Message(1)
        # The messages that open a connection have no type byte.
        length_at = 0 if sent and not self._has_started else 1
        body_at = length_at + LENGTH_BYTES
        if len(data) < body_at:
            return Message(0)
        length = Reader(data, length_at).number("i")
        if length < LENGTH_BYTES:
            raise MalformedMessage(f"the invalid length {length}")
        size = length_at + length
        if len(data) < size:
            return Message(0)
        body = data[body_at:size]
        if not sent:
            return Message(size, data[:1], body)
        if self._has_started:
            return Message(size, data[:1], body, self._statement(data[:1], Reader(body)))
        code = Reader(body).number("i")
        self._awaits_encryption_response = code in ENCRYPTION_REQUESTS
        self._has_started = not self._awaits_encryption_response
        return Message(size, STARTUP if self._has_started else b"")

    def _statement(self, kind: bytes, reader: Reader) -> Statement | None:
        if kind == b"Q":
            return Statement(read_string(reader), [])
        if kind == b"P":
            name = read_string(reader)
            sql = read_string(reader)
            self._prepared[name] = (sql, [reader.number("i") for _ in range(reader.number("H"))])
            return Statement(sql, [])
        if kind != b"B":
            return None
        read_string(reader)  # Skip the name of the portal.
        sql, types = self._prepared.get(read_string(reader), (b"", []))
        formats = [reader.number("H") for _ in range(reader.number("H"))] or [0]
        parameters = []
        for index in range(reader.number("H")):
            is_binary = formats[min(index, len(formats) - 1)]
            parameters.append(Parameter(reader.sized(), types[index] if is_binary and index < len(types) else 0))
        return Statement(sql, parameters)


class PostgresDecoder(Decoder):
    """Decodes SQL statements as commands, and the server's errors as replies. Successful responses have no event.

    In the extended query protocol, the command is the Bind message. It supplies the parameters and precedes the
    execution, so holding it back keeps the statement from running.
    """

    def __init__(self, who: str) -> None:
        super().__init__(who)
        self._reader = PostgresReader()
        self._last_words: tuple[str, ...] = ()

    def _decode(self, data: bytes, sent: bool) -> tuple[int, list[WireEvent]]:
        message = self._reader.read(data, sent)
        return message.size, self._request(message) if sent else self._response(message)

    def _request(self, message: Message) -> list[WireEvent]:
        if message.statement:
            self._last_words = _words(message.statement)
        words = self._last_words
        if message.kind in COMPLETED_BY:
            self.pending_in_order.append((COMPLETED_BY[message.kind], words))
        if message.kind in (b"Q", b"B"):
            return [self._event("command", words[0].upper() if words else "Query", words)]
        return [self._event("other", "StartupMessage", ())] if message.kind == STARTUP else []

    def _response(self, message: Message) -> list[WireEvent]:
        pending = self.pending_in_order
        # After an error, the server skips a pipeline's requests up to the next Sync.
        while message.kind == READY and pending and READY not in pending[0][0]:
            pending.popleft()
        completions, words = pending[0] if pending else ((), self._last_words)
        if message.kind in completions:
            pending.popleft()
        if message.kind != b"E":
            return []
        text = message.fields().get(b"M", b"").decode(errors="replace")
        return [self._event("reply", "ErrorResponse", (*words[:2], "ERROR:", *text.split()))]

    def _event(self, kind: Kind, name: str, words: tuple[str, ...]) -> WireEvent:
        return WireEvent(self.who, kind, kind != "reply", name, words, server_name=self.server_name)


def read_string(reader: Reader) -> bytes:
    """Read a null-terminated string."""
    end = reader.data.find(b"\0", reader.at)
    if end < 0:
        raise MalformedMessage("a string without its terminator")
    return reader.take(end + 1 - reader.at)[:-1]


def _words(statement: Statement) -> tuple[str, ...]:
    values = [f"[${number} = {_shown(each.value or b'')}]" for number, each in enumerate(statement.parameters, start=1)]
    return (*statement.sql.decode(errors="replace").split(), *values)


def _shown(value: bytes) -> str:
    """Return a parameter as text, or in hexadecimal if it is in a binary format."""
    text = value.decode(errors="replace")
    return text if text.isprintable() else f"0x{value.hex()}"
