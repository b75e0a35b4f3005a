"""Read the kinds of field that several protocols have, and define the error for an unsupported feature."""

from __future__ import annotations

import re

from labsupport.node.text import cut
from labsupport.observe.wiretap.events import MAX_TEXT_LENGTH
from labsupport.services.fields import Cursor, MalformedMessage


class UnreadableMessage(Exception):
    """A message is valid, but uses a feature that the wiretap cannot read, such as encryption."""


class Reader(Cursor):
    """A cursor that also reads the fields that start with their length."""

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
