"""Describe SQL statements and their results: https://www.postgresql.org/docs/current/protocol.html."""

from __future__ import annotations

from typing import Any

from labsupport.observe.wiretap.events import Caption
from labsupport.observe.wiretap.narrators.fields import fit, listed
from labsupport.observe.wiretap.narrators.narrator import Narrator
from labsupport.observe.wiretap.postgres import STARTUP, Message, Parameter, PostgresReader, Statement, read_string
from labsupport.observe.wiretap.reader import Reader, as_text

INTEGER_TYPES = (20, 21, 23)  # These are the OIDs of int8, int2 and int4.
HIDDEN = Caption("", "", is_routine=True)  # This is the caption of a message that is only a part of an exchange.


class PostgresNarrator(Narrator):
    """Shows a statement with its parameters, and its command tag together with the rows that it returned."""

    peer = "PostgreSQL"

    def __init__(self, shared: dict[Any, Any]) -> None:
        super().__init__(shared)
        self._reader = PostgresReader()
        self._rows: list[str] = []

    def notice(self, message: bytes, sent: bool) -> bool:
        return not sent and len(message) > 1 and message[:1] in b"CN"

    def describe(self, message: bytes, sent: bool) -> Caption:
        parsed = self._reader.read(message, sent)
        if sent:
            return self._request(parsed)
        kind = parsed.kind
        reader = Reader(parsed.body)
        if kind == b"D":
            values = [reader.sized() for _ in range(reader.number("H"))]
            self._rows.append(f"({', '.join('NULL' if value is None else as_text(value) for value in values)})")
        elif kind == b"C":
            tag = as_text(read_string(reader))
            rows = listed(self._rows)
            self._rows = []
            return Caption(tag, fit(tag, rows or ("(no rows)" if tag == "SELECT 0" else "")), tag == "BEGIN")
        elif kind in (b"E", b"N"):
            fields = {code: as_text(value) for code, value in parsed.fields().items()}
            self._rows = []
            severity = fields.get(b"S", "ERROR")
            return Caption(severity, fit(severity, fields.get(b"C", ""), fields.get(b"M", "")))
        return HIDDEN

    def _request(self, message: Message) -> Caption:
        self.expects_close |= message.kind == b"X"
        if message.kind == STARTUP:
            return Caption("StartupMessage", "StartupMessage", is_routine=True)
        return _statement(message.statement) if message.statement else HIDDEN


def _statement(statement: Statement) -> Caption:
    sql = as_text(b" ".join(statement.sql.split()))
    values = [_value(parameter) for parameter in statement.parameters]
    parameters = [f"${number}={value}" for number, value in enumerate(values, 1)]
    words = sql.upper().split()
    label = " ".join(words[: 2 if words[1:2] in (["PREPARED"], ["TRANSACTION"]) else 1]) or "Query"
    return Caption(label, fit(sql or label, "with" if values else "", *parameters))


def _value(parameter: Parameter) -> str:
    if parameter.value is None:
        return "NULL"
    if parameter.binary_type in INTEGER_TYPES:
        return str(int.from_bytes(parameter.value, "big", signed=True))
    return f"'{as_text(parameter.value)}'"
