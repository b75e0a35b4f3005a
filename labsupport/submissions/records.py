"""Convert typed records to and from JSON, for sending them between processes and storing them in the journal.

A record is a dataclass or a named tuple. Its annotations define its JSON form: a dataclass is an object, a named tuple
is an array, an enumeration is its value, and bytes are Base64. A missing field takes its default and an unknown field
is ignored, so adding a field with a default keeps stored records readable.
"""

from __future__ import annotations

import base64
import dataclasses
import enum
import functools
import json
import marshal
import sys
import typing
import zlib
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any, TypeVar

from labsupport.errors import LearnerError
from labsupport.node.verdict import Cause, Outcome, StageResult, Verdict

T = TypeVar("T")
PLAIN = (str, int, bool, float)


class Malformed(ValueError):
    """Raised when JSON data does not match the expected record type."""


class PackedTrace(Mapping[str, Any]):
    """A verdict's trace, compressed. Parsed traces would take most of a term's memory, and few are drawn in a run."""

    def __init__(self, trace: Any) -> None:
        self._packed = zlib.compress(marshal.dumps(trace, 2), level=1)  # Version 2 gives equal data equal bytes.

    def unpacked(self) -> dict[str, Any]:
        """Return the trace as plain data."""
        trace = marshal.loads(zlib.decompress(self._packed))
        # A learner's message can be nested too deeply for `_without_surrogates`.
        return json.loads(json.dumps(trace, ensure_ascii=False).encode("utf-8", "replace"))

    def __getitem__(self, key: str) -> Any:
        return self.unpacked()[key]

    def __iter__(self) -> Iterator[str]:
        return iter(self.unpacked())

    def __len__(self) -> int:
        return len(self.unpacked())

    def __repr__(self) -> str:
        return f"<trace with the checksum {zlib.crc32(self._packed)}>"


def unpacked(verdict: Verdict) -> Verdict:
    """Return a verdict whose trace is plain data."""
    trace = verdict.trace
    return dataclasses.replace(verdict, trace=trace.unpacked()) if isinstance(trace, PackedTrace) else verdict


def dumps(record: object) -> str:
    """Return a record as one line of JSON.

    A verdict may hold a value that JSON cannot represent. Such a value is written as its `repr`.
    """
    return json.dumps(record, default=_encodable)


def loads(kind: type[T], text: str | bytes) -> T:
    """Parse JSON text into a record of type `kind`. This is the inverse of `dumps`.

    Raises:
        Malformed: The text is not JSON, or not a record of this kind.
    """
    try:
        data = json.loads(text)
    except ValueError as error:
        raise Malformed(f"a {kind.__name__} is not valid JSON: {error}") from None
    return from_json(kind, data)


def read(kind: type[T], path: Path) -> T:
    """Return the record in a file that cannot be recomputed, or raise `LearnerError` if the file is damaged."""
    try:
        return loads(kind, path.read_bytes())
    except (Malformed, OSError) as error:
        raise LearnerError(f"{path} cannot be read: {error}", do="restore it from a backup") from None


def _encodable(value: Any) -> Any:
    """Convert one value that the JSON encoder does not know. The encoder itself descends into the result."""
    if isinstance(value, Verdict):  # An object inside a verdict is not a record, so it becomes its `repr`.
        return json.loads(json.dumps(unpacked(value).as_json(), default=repr))
    if dataclasses.is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    if isinstance(value, enum.Enum):
        return value.value
    return dict(value) if isinstance(value, Mapping) else repr(value)


def from_json(kind: type[T], data: Any) -> T:
    """Build a record of type `kind` from parsed JSON data.

    Raises:
        Malformed: A field is missing or has the wrong type.
    """
    try:
        return _decoder(typing.cast(Any, kind))(data)
    except (TypeError, ValueError, KeyError, AttributeError) as error:
        raise Malformed(f"the data is not a {kind.__name__}: {error}") from None


@functools.cache
def _decoder(kind: Any) -> Callable[[Any], Any]:
    """Return the function that builds a `kind`. A term has millions of values, so each type is inspected only once."""
    if kind in PLAIN:
        return lambda data: data if type(data) is kind else _checked(data, (int, float) if kind is float else kind)
    if origin := typing.get_origin(kind):
        item = _decoder(typing.get_args(kind)[1 if origin is dict else 0])
        if origin is dict:
            return lambda data: {key: item(value) for key, value in _checked(data, dict).items()}
        if origin is tuple:  # The only tuple in a record is `tuple[X, ...]`.
            return lambda data: tuple(map(item, _checked(data, list)))
        return lambda data: None if data is None else item(data)  # The only union in a record is `X | None`.
    if kind is bytes:
        return base64.b64decode
    if kind is Verdict:
        return lambda data: _verdict(_checked(data, dict))
    if issubclass(kind, enum.Enum):
        return kind
    hints = typing.get_type_hints(kind)
    fields = {name: _decoder(hint) for name, hint in hints.items()}
    is_object = dataclasses.is_dataclass(kind)

    def record(data: Any) -> Any:
        values = _checked(data, dict).items() if is_object else zip(fields, _checked(data, list), strict=True)
        decoded = {
            sys.intern(name): value if type(value) is hints[name] else fields[name](value)
            for name, value in values
            if name in hints
        }
        return _built(kind, decoded)

    return record


def replace(record: T, **changes: Any) -> T:
    """Act as `dataclasses.replace`, but faster. Use it for the objects that a term has thousands of."""
    names = _plain_fields(typing.cast(Any, type(record)))
    if vars(record).keys() != names:  # A cached property must not be copied.
        return dataclasses.replace(typing.cast(Any, record), **changes)
    return _built(type(record), vars(record) | changes)


def _built(kind: Any, values: dict[str, Any]) -> Any:
    """Return ``kind(**values)``. Like `pickle`, avoid a frozen dataclass's constructor, which is slow."""
    if values.keys() != _plain_fields(kind):
        return kind(**values)
    record = object.__new__(kind)
    vars(record).update(values)
    return record


@functools.cache
def _plain_fields(kind: Any) -> frozenset[str] | None:
    """Return the names of a dataclass's fields if its constructor only stores them, and otherwise None."""
    if not dataclasses.is_dataclass(kind) or hasattr(kind, "__post_init__") or hasattr(kind, "__slots__"):
        return None
    return frozenset(field.name for field in dataclasses.fields(kind))


def _checked(data: Any, expected: Any) -> Any:
    if not isinstance(data, expected):
        raise TypeError(f"unexpected value {data!r:.40}")
    return data


def _verdict(data: Mapping[str, Any]) -> Verdict:
    """Build a `Verdict` from the dictionary that `Verdict.as_json` produces.

    Lone surrogates are replaced, because UTF-8 cannot store them.
    """
    fields = {sys.intern(name): value and _without_surrogates(value) for name, value in data.items() if name != "trace"}
    fields["trace"] = None if data.get("trace") is None else PackedTrace(data["trace"])
    fields["outcome"] = Outcome(fields["outcome"])
    fields["evidence"] = tuple(fields["evidence"])
    fields["stages"] = tuple(StageResult(*stage) for stage in fields.get("stages", ()))
    fields["situations"] = tuple(map(tuple, fields.get("situations", ())))
    fields["nodes"] = tuple(fields.get("nodes", ()))
    fields["events"] = tuple(fields.get("events", ()))
    fields["cause"] = Cause(fields["cause"]) if fields.get("cause") else None
    return _built(Verdict, fields | {"record": None})


def _without_surrogates(data: Any) -> Any:
    if isinstance(data, str):
        return data if data.isascii() else data.encode("utf-8", "replace").decode()
    if isinstance(data, list):
        return list(map(_without_surrogates, data))
    if isinstance(data, dict):
        return {_without_surrogates(key): _without_surrogates(value) for key, value in data.items()}
    return data
