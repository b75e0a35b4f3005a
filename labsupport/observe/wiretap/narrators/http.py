"""Describe the HTTP messages of etcd's JSON gateway and of DynamoDB."""

from __future__ import annotations

import base64
import json
import re
from typing import Any

from labsupport.observe.wiretap.events import Caption
from labsupport.observe.wiretap.http import HttpReader
from labsupport.observe.wiretap.narrators.fields import MASK, Verbatim, compact, fit, listed, settings, with_units, word
from labsupport.observe.wiretap.narrators.narrator import Narrator
from labsupport.observe.wiretap.reader import as_text

BASE64_FIELDS = ("key", "value", "range_end", "keys")
ETCD_DURATIONS = ("TTL", "grantedTTL")
ROUTINE_CALLS = ("maintenance/status", "auth/authenticate", "/health", "/version", "DescribeTable", "ListTables")
# These are the keys with which DynamoDB marks the type of an attribute's value.
ATTRIBUTE_TYPES = ("S", "N", "B", "BOOL", "NULL", "L", "M", "SS", "NS", "BS")
MAX_BODY_BYTES = 1_000_000  # The narrator collects the chunks of one JSON value up to this size.


class HttpNarrator(Narrator):
    """Decodes etcd's Base64, and fills in the placeholders of DynamoDB's expressions."""

    def __init__(self, shared: dict[Any, Any]) -> None:
        super().__init__(shared)
        self._reader = HttpReader()
        self._partial: dict[bool, bytes] = {}  # For each direction, this is a chunked body's incomplete JSON value.

    def notice(self, message: bytes, sent: bool) -> bool:
        if sent and self.peer == Narrator.peer:
            if b" /v3/" in message[:20]:
                self.peer = "etcd"
            elif b"DynamoDB_" in message:
                self.peer = "DynamoDB"
        return False

    def describe(self, message: bytes, sent: bool) -> Caption:
        is_chunk = sent in self._reader.chunked
        part = self._reader.read(message, sent)
        assert part
        _, call, status, data = part
        earlier = self._partial.pop(sent, b"")
        body = b"" if data is None else earlier + data
        self.expects_close = not self._reader.pending and not self._reader.chunked
        label = call if sent else status
        try:
            content = json.loads(body or "{}")
        except (ValueError, RecursionError):
            if is_chunk and len(body) < MAX_BODY_BYTES and body.startswith(b"{"):
                self._partial[sent] = body
                return Caption(label, f"{label} (the first part of the body)", is_routine=True)
            return Caption(label, fit(label, as_text(body)), is_routine=is_chunk and not body.strip())
        if not isinstance(content, dict) or self.peer == Narrator.peer:
            return Caption(label, fit(label, as_text(body)))
        if self.peer == "etcd":
            return _etcd(call, status, content)
        parts = _dynamodb_request(content) if sent else _dynamodb_response(content)
        return Caption(label, fit(label, *parts), call in ROUTINE_CALLS)


def _etcd(call: str, status: str, content: dict[str, Any]) -> Caption:
    content = content.get("result", content)  # A streaming response wraps each message.
    revision = content.get("header", {}).get("revision")
    values = _etcd_value(content)
    if status.startswith("200"):
        # The gateway omits a field that has its default value, although these are the ones that decide.
        defaults: dict[str, Any] = {
            "kv/txn": {"succeeded": False},
            "kv/range": {"count": 0},
            "kv/deleterange": {"deleted": 0},
            "lease/keepalive": {"TTL": 0},
        }
        values = values if "error" in values else defaults.get(call, {}) | values
        if "kvs" in values and values["count"] == str(len(content["kvs"])):
            del values["count"]
        if revision:
            values = {"revision": revision} | values
    if values.get("message") == values.get("error"):
        values.pop("message", None)
    if "compare" in values:
        values["compare"] = [_comparison(each) for each in values["compare"]]
    if "events" in values:
        values["events"] = [{"type": "PUT"} | each for each in values["events"]]
    label = status or call
    if call == "watch" and "events" in values:
        label = "watch event"
    values |= values.pop("create_request", {})
    if isinstance(values.get("error"), dict):  # A stream reports an error as an object.
        values["error"] = values["error"].get("message")
    values = with_units(values, ETCD_DURATIONS, "s")
    parts = [f"{name}={_etcd_text(value)}" for name, value in values.items()]
    return Caption(label, fit(label, *parts), call in ROUTINE_CALLS)


def _comparison(fields: dict[str, Any]) -> Verbatim:
    """Format one comparison of a transaction as etcdctl does, such as ``create(leader) = 0``."""
    operators = {"EQUAL": "=", "GREATER": ">", "LESS": "<", "NOT_EQUAL": "!="}
    result = fields.get("result", "EQUAL")
    operands = [_etcd_text(value) for name, value in fields.items() if name not in ("key", "target", "result")]
    target = str(fields.get("target", "VERSION")).lower()
    return Verbatim(f"{target}({fields.get('key')}) {operators.get(result, result)} {' '.join(operands) or 0}")


def _etcd_value(value: Any, name: str = "") -> Any:
    """Return a part of an etcd message without its headers and passwords, and with its keys and values decoded."""
    if isinstance(value, dict):
        return {inner: _etcd_value(content, inner) for inner, content in value.items() if inner != "header"}
    if isinstance(value, list):
        return [_etcd_value(content, name) for content in value]
    if name in BASE64_FIELDS:
        try:
            return as_text(base64.b64decode(value, validate=True))
        except (ValueError, TypeError):
            return Verbatim(f"{compact(value)} (not Base64)")
    return MASK if name in ("password", "token") else value


def _etcd_text(value: Any) -> str:
    """Format a part of an etcd message. Shorten what the gateway nests, so that a transaction fits on one line."""
    if isinstance(value, list):
        return f"[{listed([_etcd_text(item) for item in value])}]"
    if not isinstance(value, dict):
        return compact(value)
    parts = []
    for name, content in value.items():
        operation = re.fullmatch(r"(?:request|response)_?(\w+)", name)
        if operation and isinstance(content, dict):
            parts.append(f"{operation[1].lower()} {_etcd_text(content)}".strip())
        elif name in ("type", "kv", "key"):
            parts.append(_etcd_text(content))
        elif name != "version" or "mod_revision" not in value:
            parts.append(f"{name}={_etcd_text(content)}")
    return " ".join(parts)


def _attribute(value: Any) -> Any:
    """Remove DynamoDB's type markers, so that ``{"N": "5"}`` becomes "5"."""
    if isinstance(value, list):
        return [_attribute(item) for item in value]
    if not isinstance(value, dict):
        return value
    if len(value) == 1 and next(iter(value)) in ATTRIBUTE_TYPES:
        return _attribute(*value.values())
    return {name: _attribute(content) for name, content in value.items()}


def _dynamodb_request(request: dict[str, Any]) -> list[str]:
    values = _attribute(request)
    placeholders = values.pop("ExpressionAttributeNames", {})
    placeholders |= {name: compact(value) for name, value in values.pop("ExpressionAttributeValues", {}).items()}

    def filled(expression: str) -> str:
        return re.sub(r"[#:]\w+", lambda match: placeholders.get(match[0], match[0]), expression)

    parts = [values.pop("TableName", "")]
    parts += [compact(values.pop(name)) for name in ("Key", "Item") if name in values]
    parts.append(filled(values.pop("UpdateExpression", "")))
    if "ConditionExpression" in values:
        parts.append(f"if {filled(values.pop('ConditionExpression'))}")
    values.pop("TransactItems", None)
    for item in request.get("TransactItems", []):
        parts += [f"[{fit(action, *_dynamodb_request(fields))}]" for action, fields in item.items()]
    if token := values.get("ClientRequestToken"):
        values["ClientRequestToken"] = token[:8] if re.fullmatch("[-0-9a-f]{36}", token) else token
    values = {name: filled(value) if name.endswith("Expression") else value for name, value in values.items()}
    return [*parts, *settings(values)]


def _dynamodb_response(response: dict[str, Any]) -> list[str]:
    if "__type" not in response:
        return settings(_attribute(response)) or ["{}"]
    error = response["__type"].rpartition("#")[2]
    if reasons := response.get("CancellationReasons"):
        return [error, f"CancellationReasons={compact([reason.get('Code') for reason in reasons])}"]
    return [error, word(response.get("message") or response.get("Message") or "")]
