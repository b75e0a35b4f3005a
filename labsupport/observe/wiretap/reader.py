"""Read the kinds of field that several protocols have, and define the errors of a protocol's reader."""

from __future__ import annotations

import re
import struct

from labsupport.node.text import cut
from labsupport.observe.wiretap.events import MAX_TEXT_LENGTH


class MalformedMessage(ValueError):
    """The bytes on a connection are not a valid message of its protocol."""


class UnreadableMessage(Exception):
    """A message is valid, but uses a feature that the wiretap cannot read, such as encryption."""


class Reader:
    """A cursor in a message with big-endian fields. Reading beyond the end raises `MalformedMessage`."""

    def __init__(self, data: bytes, at: int = 0) -> None:
        self.data = data
        self.at = at

    @property
    def remaining(self) -> int:
        return len(self.data) - self.at

    def take(self, count: int) -> bytes:
        if not 0 <= count <= self.remaining:
            raise MalformedMessage("a message that is too short for its fields")
        self.at += count
        return self.data[self.at - count : self.at]

    def number(self, code: str) -> int:
        """Read a number whose type is given as a format character of `struct`, such as "h" or "q"."""
        return struct.unpack(f">{code}", self.take(struct.calcsize(f">{code}")))[0]

    def sized(self, code: str = "i") -> bytes | None:
        """Read a length of the type `code`, and then that many bytes. Return None if the length is negative."""
        length = self.number(code)
        return None if length < 0 else self.take(length)

    def text(self, code: str = "i") -> str:
        return as_text(self.sized(code) or b"")


def as_text(data: bytes | str) -> str:
    """Return bytes as printable text, with escape sequences for all other characters."""
    text = data if isinstance(data, str) else data.decode(errors="backslashreplace")
    if text.isprintable():
        return text
    return "".join(each if each.isprintable() else repr(each)[1:-1] for each in text[: 4 * MAX_TEXT_LENGTH])


def parse_length(text: str, base: int = 10) -> int:
    """Parse a length field. Reject a sign, because a negative length would move the decoder backward in its stream."""
    if not re.fullmatch("[0-9]{1,18}" if base == 10 else "[0-9a-fA-F]{1,16}", text):
        raise MalformedMessage(f"the invalid length {cut(text, 20)!r}")
    return int(text, base)


def payload_end(data: bytes, start: int, length: int) -> int:
    """Return the position after a payload and its closing CRLF, or 0 if they are incomplete."""
    end = start + length + 2
    if len(data) < end:
        return 0
    if data[end - 2 : end] != b"\r\n":
        raise MalformedMessage(f"a payload that does not end after its declared length of {length} bytes")
    return end


def sized_message(data: bytes) -> bytes:
    """Return the first message including its four-byte size prefix, or b"" if it is incomplete."""
    size = 4 + int.from_bytes(data[:4], "big")
    return data[:size] if len(data) >= size else b""
