"""Read the fields that depend on the version of a Kafka request, and the records in a batch.

See https://kafka.apache.org/protocol and https://kafka.apache.org/documentation/#recordbatch.
"""

from __future__ import annotations

import zlib
from collections.abc import Iterator
from typing import NamedTuple

from labsupport.observe.wiretap.reader import as_text
from labsupport.services.fields import Cursor, KafkaCursor

GZIP = 1
MAX_INFLATED_BYTES = 1_000_000

Topics = dict[bytes, str]  # This maps topic IDs to names. Newer versions of some requests contain only the ID.


class KafkaReader(KafkaCursor):
    """A cursor in one request or response, whose strings are printable.

    Attributes:
        version: The version of the request.
    """

    version = 0

    def string(self) -> str:
        return as_text(super().string())

    def topic(self, names: Topics, id_since: int) -> str:
        """Read a topic's name or, from the version `id_since` on, its ID. An unknown ID gives ""."""
        return names.get(self.take(16), "") if self.version >= id_since else self.string()

    def since(self, version: int, code: str) -> int:
        """Read a number that was added to the message in `version`. Return 0 for an older version."""
        return self.number(code) if self.version >= version else 0


class Record(NamedTuple):
    offset: int
    key: bytes | None
    value: bytes | None


class Batch(NamedTuple):
    """A record batch. Only an idempotent producer sets `sequence`, and only `content` can be compressed."""

    base_offset: int
    attributes: int
    sequence: int
    record_count: int
    content: bytes

    @property
    def is_control(self) -> bool:
        return bool(self.attributes & 0x20)

    def records(self) -> list[Record] | None:
        """Return the records, or None if they are too large or the standard library cannot decompress them."""
        content = self.content
        codec = self.attributes & 0x07
        if codec == GZIP:
            content = zlib.decompressobj(wbits=31).decompress(content, MAX_INFLATED_BYTES)
        if codec > GZIP or len(content) >= MAX_INFLATED_BYTES:
            return None
        reader = KafkaCursor(content)
        return [_record(reader, self.base_offset) for _ in range(self.record_count)]


def batches(data: bytes) -> Iterator[Batch]:
    """Yield the complete batches in `data`. A broker may cut off the last one."""
    outer = Cursor(data)
    while outer.remaining > 12:
        base_offset = outer.number("q")
        size = outer.number("i")
        if size > outer.remaining:
            return
        header = Cursor(outer.take(size), 9)
        attributes = header.number("h")
        header.take(30)  # Skip the last offset, two timestamps, and the producer's ID and epoch.
        sequence = header.number("i")
        count = header.number("i")
        yield Batch(base_offset, attributes, sequence, count, header.take(header.remaining))


def _record(batch: KafkaCursor, base_offset: int) -> Record:
    reader = KafkaCursor(batch.take(batch.signed()), 1)
    reader.signed()  # Skip the timestamp.
    offset = base_offset + reader.signed()
    key, value = (None if (size := reader.signed()) < 0 else reader.take(size) for _ in range(2))
    return Record(offset, key, value)
