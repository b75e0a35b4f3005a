"""Describe Kafka's requests and responses: https://kafka.apache.org/protocol."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from labsupport.observe.wiretap.events import Caption
from labsupport.observe.wiretap.kafka import (
    HeaderReader,
    read_group_heartbeat,
    read_join,
    read_produce,
    read_produced_batches,
)
from labsupport.observe.wiretap.kafka_fields import Batch, KafkaReader, Record, Topics, batches
from labsupport.observe.wiretap.narrators.fields import fit, listed, word
from labsupport.observe.wiretap.narrators.narrator import Narrator

MAX_VALUE_BYTES = 80

# A function of this type reads the body of a message, and returns the parts of its text. If it returns no parts, the
# message is routine.
Describe = Callable[[KafkaReader, Topics], list[str]]


def _error(reader: KafkaReader) -> str:
    """Read an error code, and return its name, or "" if it stands for success."""
    from confluent_kafka import KafkaError  # Only the lessons that use Kafka install this package.

    code = reader.number("h")
    return f"error={KafkaError(code).name()}" if code else ""


def _nothing(reader: KafkaReader, topics: Topics) -> list[str]:
    return []


def _produce(reader: KafkaReader, topics: Topics) -> list[str]:
    transactional_id, acks = read_produce(reader)
    parts = [f"acks={acks}", transactional_id and f"transactional.id={transactional_id}"]
    for topic, partition, batch in read_produced_batches(reader, topics):
        parts += [topic, f"partition={partition}", f"sequence={batch.sequence}" if batch.sequence >= 0 else ""]
        parts.append(_records([text for _, text in _texts(batch)]))
    return parts


def _texts(batch: Batch) -> list[tuple[int, str]]:
    """Return the offset and the text of each record in a batch."""
    records = batch.records()
    if records is None:
        return [(batch.base_offset, f"({batch.record_count} compressed records)")]
    return [(record.offset, _record(record, batch.is_control)) for record in records]


def _record(record: Record, is_control: bool) -> str:
    _, key, value = record
    if is_control:
        return "(COMMIT marker)" if key and key[-1] else "(ABORT marker)"
    return f"key={'null' if key is None else word(key)} {'null' if value is None else _value(value)}"


def _value(value: bytes) -> str:
    if len(value) <= MAX_VALUE_BYTES:
        return word(value)
    return f"{word(value[: MAX_VALUE_BYTES // 2])}... ({len(value):,} bytes)"


def _records(texts: list[str]) -> str:
    return f"{len(texts)} records: {listed(texts, '; ')}" if len(texts) > 1 else "".join(texts)


def _produced(reader: KafkaReader, topics: Topics) -> list[str]:
    parts = []
    for _ in reader.structs():
        parts.append(reader.topic(topics, 13))
        for _ in reader.structs():
            parts.append(f"partition={reader.number('i')}")
            error = _error(reader)
            offset = reader.number("q")
            parts.append(error or f"base_offset={offset}")
            reader.since(2, "q")
            reader.since(5, "q")
            if reader.version >= 8:
                for _ in reader.structs():
                    reader.take(4)
                    reader.string()
                reader.string()
    return parts


def _fetched(reader: KafkaReader, topics: Topics) -> list[str]:
    reader.take(4)
    if reader.version >= 7 and (error := _error(reader)):
        return [error]
    reader.since(7, "i")
    parts = []
    for _ in reader.structs():
        topic = reader.topic(topics, 13)
        for _ in reader.structs():
            partition = reader.number("i")
            error = _error(reader)
            reader.take(16)  # Skip the high watermark and the last stable offset.
            reader.since(5, "q")
            aborted = []
            for _ in reader.structs():
                reader.take(8)
                aborted.append(f"(the transaction at offset {reader.number('q')} was aborted)")
            reader.since(11, "i")
            texts = [f"offset={at} {text}" for batch in batches(reader.blob()) for at, text in _texts(batch)]
            if error or texts:
                parts += [topic, f"partition={partition}", error, *aborted, _records(texts)]
    return parts


def _metadata(reader: KafkaReader, topics: Topics) -> list[str]:
    """Learn the IDs of the topics, and return the errors that concern them."""
    reader.since(3, "i")
    for _ in reader.structs():
        reader.take(4)
        reader.string()
        reader.take(4)
        reader.string()
    if reader.version >= 2:
        reader.string()
    reader.take(4)
    parts = []
    for _ in reader.structs():
        error = _error(reader)
        name = reader.string()
        if reader.version >= 10:
            topics[reader.take(16)] = name
        reader.take(1)
        for _ in reader.structs():
            reader.take(10)
            reader.since(7, "i")
            for _ in range(3 if reader.version >= 5 else 2):
                reader.integers()
        reader.since(8, "i")
        parts += [name, error] if error else []
    return parts


def _partitions(reader: KafkaReader, topics: Topics, id_since: int = 99) -> Iterator[str]:
    """Yield the name of each partition in an array of topics. The caller reads the partition's other fields."""
    for _ in reader.structs():
        topic = reader.topic(topics, id_since)
        for _ in reader.structs():
            yield f"{topic} partition={reader.number('i')}"


def _offsets(reader: KafkaReader, topics: Topics, epoch_since: int, id_since: int = 99) -> list[str]:
    parts = []
    for partition in _partitions(reader, topics, id_since):
        parts.append(f"{partition} offset={reader.number('q')}")
        reader.since(epoch_since, "i")
        reader.string()
    return parts


def _commit(reader: KafkaReader, topics: Topics) -> list[str]:
    group = reader.string()
    reader.take(4)
    reader.string()
    if reader.version >= 7:
        reader.string()
    elif reader.version <= 4:
        reader.take(8)
    return [f"group={group}", *_offsets(reader, topics, epoch_since=6, id_since=10)]


def _commit_in_transaction(reader: KafkaReader, topics: Topics) -> list[str]:
    reader.string()
    group = reader.string()
    reader.take(10)
    if reader.version >= 3:
        reader.take(4)
        reader.string()
        reader.string()
    return [f"group={group}", *_offsets(reader, topics, epoch_since=2)]


def _partition_errors(reader: KafkaReader, topics: Topics) -> list[str]:
    reader.take(4)
    errors = [f"{partition} {error}" for partition in _partitions(reader, topics) if (error := _error(reader))]
    return errors or ["OK"]


def _committed_offsets(reader: KafkaReader, topics: Topics) -> list[str]:
    reader.take(4)
    if reader.version >= 8:  # The response has an array of groups, of which a consumer requests one.
        reader.unsigned()
        reader.string()
    parts = []
    for partition in _partitions(reader, topics, 10):
        offset = reader.number("q")
        reader.since(5, "i")
        reader.string()
        parts += [partition, _error(reader) or (f"offset={offset}" if offset >= 0 else "(no committed offset)")]
    return parts


def _list_offsets(reader: KafkaReader, topics: Topics) -> list[str]:
    reader.take(5)
    parts = []
    for partition in _partitions(reader, topics):
        reader.since(4, "i")
        timestamp = reader.number("q")
        parts += [partition, {-1: "latest", -2: "earliest"}.get(timestamp, f"timestamp={timestamp}")]
    return parts


def _listed_offsets(reader: KafkaReader, topics: Topics) -> list[str]:
    reader.take(4)
    parts = []
    for partition in _partitions(reader, topics):
        error = _error(reader)
        reader.take(8)
        offset = reader.number("q")
        reader.since(4, "i")
        parts += [partition, error or f"offset={offset}"]
    return parts


def _join(reader: KafkaReader, topics: Topics) -> list[str]:
    group, session_timeout_ms, interval_ms = read_join(reader)
    return [f"group={group}", f"session.timeout.ms={session_timeout_ms}", f"max.poll.interval.ms={interval_ms}"]


def _group_heartbeat(reader: KafkaReader, topics: Topics) -> list[str]:
    group, epoch, interval_ms = read_group_heartbeat(reader)
    if epoch < 0:
        return [f"group={group}", "(leaves the group)"]
    return [f"group={group}", f"max.poll.interval.ms={interval_ms}"] if interval_ms >= 0 else []


def _joined(reader: KafkaReader, topics: Topics) -> list[str]:
    reader.take(4)
    error = _error(reader)
    if error.endswith("MEMBER_ID_REQUIRED"):  # Every new member receives this error once, together with its ID.
        return []
    return [error or f"generation={reader.number('i')}"]


def _assigned(reader: KafkaReader, topics: Topics) -> list[str]:
    reader.take(4)
    if error := _error(reader):
        return [error]
    if reader.version >= 5:
        reader.string()
        reader.string()
    assignment = KafkaReader(reader.blob() or bytes(6), 2)
    parts = [f"{assignment.string()} partitions={assignment.integers()}" for _ in assignment.structs()]
    return ["assigns", *(parts or ["no partitions"])]


def _group(reader: KafkaReader, topics: Topics) -> list[str]:
    return [f"group={reader.string()}"]


def _only_error(reader: KafkaReader, topics: Topics) -> list[str]:
    reader.take(4)
    return [error] if (error := _error(reader)) else []


def _outcome(reader: KafkaReader, topics: Topics) -> list[str]:
    return _only_error(reader, topics) or ["OK"]


def _transactional_id(reader: KafkaReader, topics: Topics) -> list[str]:
    return [f"transactional.id={name}"] if (name := reader.string()) else ["(for an idempotent producer)"]


def _producer_id(reader: KafkaReader, topics: Topics) -> list[str]:
    return _only_error(reader, topics) or [f"producer_id={reader.number('q')}", f"epoch={reader.number('h')}"]


def _end_transaction(reader: KafkaReader, topics: Topics) -> list[str]:
    name = reader.string()
    reader.take(10)
    return ["commit" if reader.number("B") else "abort", f"transactional.id={name}"]


def _added_partitions(reader: KafkaReader, topics: Topics) -> list[str]:
    return [part for part in _partition_errors(reader, topics) if part != "OK"]


REQUESTS: dict[str, Describe] = {
    "Produce": _produce,
    "ListOffsets": _list_offsets,
    "OffsetCommit": _commit,
    "JoinGroup": _join,
    "LeaveGroup": _group,
    "InitProducerId": _transactional_id,
    "EndTxn": _end_transaction,
    "TxnOffsetCommit": _commit_in_transaction,
    "ConsumerGroupHeartbeat": _group_heartbeat,
}
RESPONSES: dict[str, Describe] = {
    "Produce": _produced,
    "Fetch": _fetched,
    "ListOffsets": _listed_offsets,
    "Metadata": _metadata,
    "OffsetCommit": _partition_errors,
    "OffsetFetch": _committed_offsets,
    "JoinGroup": _joined,
    "Heartbeat": _only_error,
    "LeaveGroup": _only_error,
    "SyncGroup": _assigned,
    "InitProducerId": _producer_id,
    "AddPartitionsToTxn": _added_partitions,
    "AddOffsetsToTxn": _only_error,
    "EndTxn": _outcome,
    "TxnOffsetCommit": _partition_errors,
    "ConsumerGroupHeartbeat": _only_error,
}


class KafkaNarrator(Narrator):
    """Shows records with their keys, partitions and offsets. A message with nothing to report is routine."""

    peer = "Kafka"

    def __init__(self, shared: dict[Any, Any]) -> None:
        super().__init__(shared)
        self._headers = HeaderReader()

    def describe(self, message: bytes, sent: bool) -> Caption:
        api, reader = self._headers.read(message, sent)
        describe = (REQUESTS if sent else RESPONSES).get(api, _nothing)
        parts = describe(reader, self.shared.setdefault("kafka", {}))
        name = api if sent else f"{api}Response"
        return Caption(name, fit(name, *parts), is_routine=not parts)
