"""Read the fields of a binary message, for the probes, the proxy and the wiretap.

Kafka's field types are defined at https://kafka.apache.org/protocol.
"""

from __future__ import annotations

import struct
from collections.abc import Iterator


class MalformedMessage(ValueError):
    """The bytes on a connection are not a valid message of its protocol."""


class Cursor:
    """A position in a message with big-endian fields. Reading beyond the end raises `MalformedMessage`."""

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


class KafkaCursor(Cursor):
    """A cursor in one of Kafka's messages. It reads a null string or array as an empty one.

    Attributes:
        is_flexible: Whether the message's version has variable-length sizes and tagged fields (KIP-482).
    """

    is_flexible = False

    def unsigned(self) -> int:
        """Read an unsigned variable-length integer."""
        value = 0
        for shift in range(0, 70, 7):
            (byte,) = self.take(1)
            value |= (byte & 0x7F) << shift
            if byte < 0x80:
                return value
        raise MalformedMessage("a variable-length integer of more than ten bytes")

    def signed(self) -> int:
        """Read a variable-length integer in zigzag encoding."""
        value = self.unsigned()
        return (value >> 1) ^ -(value & 1)

    def blob(self, code: str = "i") -> bytes:
        """Read a length, which has the type `code` unless the version is flexible, and then that many bytes."""
        return self.take(self._length(code))

    def string(self) -> str:
        return self.blob("h").decode(errors="backslashreplace")

    def structs(self) -> Iterator[None]:
        """Yield once for each element of an array of structures. The caller reads its fields, except tagged ones."""
        for _ in range(self._length("i")):
            yield
            self.skip_tags()

    def integers(self) -> list[int]:
        return [self.number("i") for _ in range(self._length("i"))]

    def skip_tags(self) -> None:
        for _ in range(self.unsigned() if self.is_flexible else 0):
            self.unsigned()
            self.take(self.unsigned())

    def _length(self, code: str) -> int:
        return max(0, self.unsigned() - 1 if self.is_flexible else self.number(code))
