"""Describe version 4 of Cassandra's native protocol.

See https://github.com/apache/cassandra/blob/trunk/doc/native_protocol_v4.spec.
"""

from __future__ import annotations

import re
import uuid
from typing import Any, NamedTuple

from labsupport.observe.wiretap.cql import STATEMENT_REQUESTS, Request, Statement, read_frame, read_request
from labsupport.observe.wiretap.events import Caption
from labsupport.observe.wiretap.narrators.fields import MAX_ITEMS, fit, listed
from labsupport.observe.wiretap.narrators.narrator import Narrator
from labsupport.observe.wiretap.reader import Reader, as_text

CONSISTENCY_LEVELS = "ANY ONE TWO THREE QUORUM ALL LOCAL_QUORUM EACH_QUORUM SERIAL LOCAL_SERIAL LOCAL_ONE"
ERRORS = {
    0x1000: "Unavailable",
    0x1001: "Overloaded",
    0x1100: "Write_timeout",
    0x1200: "Read_timeout",
    0x1300: "Read_failure",
    0x1500: "Write_failure",
    0x2000: "Syntax_error",
    0x2200: "Invalid",
    0x2500: "Unprepared",
}
RESULT_ROWS = 2
RESULT_PREPARED = 4
RESULTS_WITHOUT_ROWS = {1: "Void", 3: "Set_keyspace", RESULT_PREPARED: "Prepared", 5: "Schema_change"}
INTEGER_TYPES = (0x02, 0x05, 0x09, 0x0B, 0x0E, 0x13, 0x14)
UUID_TYPES = (0x0C, 0x0F)
BOOLEAN_TYPE = 0x04
# The driver reads the system tables and selects the keyspace when it connects.
DRIVER_QUERY = re.compile(r"\s*(USE\s|SELECT\s.*\sFROM\s+system(_\w+)?\.)", re.IGNORECASE | re.DOTALL)

Column = tuple[str, int]  # A column has a name and the ID of a type.


class _Prepared(NamedTuple):
    statement: str
    parameters: list[Column]
    columns: list[Column]


class CqlNarrator(Narrator):
    """Shows a prepared statement with its text and its bound values, and a result with its rows."""

    peer = "Cassandra"

    def __init__(self, shared: dict[Any, Any]) -> None:
        super().__init__(shared)
        self._pending: dict[bytes, tuple[_Prepared, bool]] = {}  # The flag is true if the request is routine.

    def describe(self, message: bytes, sent: bool) -> Caption:
        name, stream, reader = read_frame(message, sent)
        if name == "BATCH":
            return self._batch(read_request(name, reader))
        if name in (*STATEMENT_REQUESTS, "PREPARE"):
            return self._request(name, stream, read_request(name, reader))
        if name not in ("ERROR", "RESULT"):
            return Caption(name, name, is_routine=True)
        request, is_routine = self._pending.pop(stream, (_Prepared("", [], []), False))
        code = reader.number("i")
        if name == "ERROR":
            error = ERRORS.get(code, f"{code:#06x}")
            return Caption(error, fit(name, error, reader.text("H")), is_routine and not request.statement)
        if code == RESULT_PREPARED:
            key = reader.sized("H")
            self.shared["cql", key] = _Prepared(request.statement, _columns(reader, has_keys=True), _columns(reader))
        if is_routine:
            return Caption(name, name, is_routine)
        if code != RESULT_ROWS:
            return Caption(name, fit(name, RESULTS_WITHOUT_ROWS.get(code, f"{code:#06x}")))
        return Caption(name, fit(name, _rows(reader, request.columns)))

    def _request(self, name: str, stream: bytes, request: Request) -> Caption:
        (statement,) = request.statements
        prepared = self._look_up(statement)
        is_routine = name == "PREPARE" or bool(DRIVER_QUERY.match(prepared.statement))
        self._pending[stream] = (prepared, is_routine)
        if name == "PREPARE":
            return Caption(name, fit(name, prepared.statement), is_routine)
        label = prepared.statement.partition(" ")[0].upper() or name
        values = _bound_values(statement, prepared)
        return Caption(label, fit(prepared.statement, values, *_consistency(request)), is_routine)

    def _batch(self, request: Request) -> Caption:
        texts = []
        for statement in request.statements:
            prepared = self._look_up(statement)
            texts.append(fit(prepared.statement, _bound_values(statement, prepared)) + ";")
        return Caption("BATCH", fit("BATCH", *texts, *_consistency(request)))

    def _look_up(self, statement: Statement) -> _Prepared:
        if statement.is_prepared:
            return self.shared.get(("cql", statement.source), _Prepared("EXECUTE", [], []))
        return _Prepared(" ".join(statement.source.decode(errors="replace").split()), [], [])


def _consistency(request: Request) -> list[str]:
    levels = {"consistency": request.consistency, "serial_consistency": request.serial_consistency}
    return [f"{name}={CONSISTENCY_LEVELS.split()[level]}" for name, level in levels.items() if level is not None]


def _bound_values(statement: Statement, prepared: _Prepared) -> str:
    types = dict(enumerate(type_id for _, type_id in prepared.parameters))
    values = [_value(value, types.get(index, 0)) for index, value in enumerate(statement.values)]
    return f"values=({listed(values)})" if values else ""


def _columns(reader: Reader, has_keys: bool = False) -> list[Column]:
    """Read the metadata of a result or, if `has_keys` is true, that of a prepared statement's parameters."""
    flags = reader.number("i")
    count = reader.number("i")
    if has_keys:
        reader.take(2 * reader.number("i"))
    elif flags & 0x02:  # Skip the paging state.
        reader.sized()
    if flags & 0x04:  # The metadata is omitted.
        return []
    columns = []
    for index in range(count):
        if not flags & 0x01 or index == 0:  # Skip the keyspace and the table, which the columns may share.
            reader.text("H")
            reader.text("H")
        columns.append((reader.text("H"), _type(reader)))
    return columns


def _type(reader: Reader) -> int:
    """Read a type, and return its ID without the types of its elements."""
    type_id = reader.number("H")
    if type_id == 0x00:  # A custom type has a class name.
        reader.text("H")
    element_count = reader.number("H") if type_id == 0x31 else {0x20: 1, 0x21: 2, 0x22: 1}.get(type_id, 0)
    for _ in range(element_count):
        _type(reader)
    return type_id


def _rows(reader: Reader, prepared_columns: list[Column]) -> str:
    columns = _columns(reader) or prepared_columns
    count = reader.number("i")
    rows = [
        ", ".join(f"{name}={_value(reader.sized(), type_id)}" for name, type_id in columns)
        for _ in range(min(count, MAX_ITEMS))
    ]
    return rows[0] if count == 1 else f"{count} rows {' '.join(f'({row})' for row in rows)}"


def _value(data: bytes | None, type_id: int) -> str:
    if data is None:
        return "null"
    if type_id == BOOLEAN_TYPE:
        return str(any(data))
    if type_id in INTEGER_TYPES:
        return str(int.from_bytes(data, "big", signed=True))
    if type_id in UUID_TYPES and len(data) == 16:
        return str(uuid.UUID(bytes=data))
    return f"'{as_text(data)}'"
