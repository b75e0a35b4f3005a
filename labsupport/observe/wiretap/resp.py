"""Decode RESP, the protocol of Redis: https://redis.io/docs/latest/develop/reference/protocol-spec/."""

from __future__ import annotations

from typing import NamedTuple

from labsupport.observe.wiretap.decoder import Decoder
from labsupport.observe.wiretap.events import WireEvent
from labsupport.observe.wiretap.reader import (
    MalformedMessage,
    parse_length,
    payload_end,
)

MAX_RESP_DEPTH = 32  # This limits the recursion of the parser. Real Redis replies nest only a few levels deep.
AGGREGATES = {b"*": 1, b"~": 1, b">": 1, b"%": 2, b"|": 2}  # Each element of these types has this many values.


class Value(NamedTuple):
    """A value with its type byte. An aggregate has `items`, where a map's keys and values alternate."""

    kind: bytes
    text: bytes = b""
    items: tuple[Value, ...] = ()

    @property
    def is_error(self) -> bool:
        return self.kind in (b"-", b"!")

    def is_reply_to(self, command: list[bytes]) -> bool:
        """Return whether this value is the reply to the oldest pending command, and not a push message.

        SUBSCRIBE and its relatives are confirmed once for each channel. The first confirmation counts as the reply.
        """
        name = command[0].lower()
        if name.endswith(b"subscribe") and self.items:
            confirmation = [name, *command[1:2]]
            return [item.text for item in self.items[: len(confirmation)]] == confirmation
        return self.kind != b">"


NULL = Value(b"_")


class RespDecoder(Decoder):
    """Decodes Redis commands and their replies. Redis sends the replies in the order of the commands."""

    def _decode(self, data: bytes, sent: bool) -> tuple[int, list[WireEvent]]:
        if sent:
            size, arguments = read_command(data)
            if not arguments:
                return size, []  # The command is incomplete, or it is empty and the server ignores it.
            self.pending_in_order.append(arguments)
        else:
            size, value = read_value(data)
            if not (size and self.pending_in_order and value.is_reply_to(self.pending_in_order[0])):
                return size, []
            arguments = self.pending_in_order.popleft()
            if value.is_error:
                arguments.append(value.text)
        words = tuple(argument.decode(errors="replace") for argument in arguments)
        return size, [WireEvent(self.who, "command" if sent else "reply", sent, words[0].upper(), words)]


def read_command(data: bytes) -> tuple[int, list[bytes]]:
    """Read an array or an inline command, and return its size and its words. The size is 0 if it is incomplete."""
    if not data.startswith(b"*"):
        size = data.find(b"\n") + 1
        return size, data[:size].split()
    size, command = read_value(data)
    if any(item.kind in AGGREGATES for item in command.items):
        raise MalformedMessage("a RESP command with a nested array")
    return size, [item.text for item in command.items]


def read_value(data: bytes, start: int = 0, depth: int = 0) -> tuple[int, Value]:
    """Read the value at offset `start`, and return it after its end offset, which is 0 if it is incomplete."""
    if depth > MAX_RESP_DEPTH:
        raise MalformedMessage(f"a RESP value that is nested more than {MAX_RESP_DEPTH} levels deep")
    line_end = data.find(b"\r\n", start)
    if line_end < 0:
        return 0, NULL
    kind = data[start : start + 1]
    text = data[start + 1 : line_end]
    end = line_end + 2
    if kind in (b"$", b"*") and text == b"-1":
        return end, NULL
    if kind in (b"$", b"=", b"!"):
        payload_start = end
        end = payload_end(data, payload_start, parse_length(text.decode("latin-1")))
        if not end:
            return 0, NULL
        text = data[payload_start : end - 2]
    elif kind in AGGREGATES:
        values = []
        for _ in range(AGGREGATES[kind] * parse_length(text.decode("latin-1"))):
            end, value = read_value(data, end, depth + 1)
            if not end:
                return 0, NULL
            values.append(value)
        if kind == b"|":  # Attributes only annotate the value that follows them.
            return read_value(data, end, depth + 1)
        return end, Value(kind, items=tuple(values))
    return end, Value(kind, text)
