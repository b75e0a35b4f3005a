"""Describe ZooKeeper's client protocol.

See https://github.com/apache/zookeeper/blob/master/zookeeper-jute/src/main/resources/zookeeper.jute.
"""

from __future__ import annotations

import re
from typing import Any

from labsupport.observe.wiretap.events import Caption
from labsupport.observe.wiretap.narrators.fields import fit, listed, word
from labsupport.observe.wiretap.narrators.narrator import Narrator
from labsupport.observe.wiretap.zookeeper import Handshake, Notification, Operation, ZooKeeperReader

ROUTINE = ("ping", "auth")
WATCH_EVENTS = {1: "NodeCreated", 2: "NodeDeleted", 3: "NodeDataChanged", 4: "NodeChildrenChanged"}
CREATE_MODES = {0: "PERSISTENT", 1: "EPHEMERAL", 2: "PERSISTENT_SEQUENTIAL", 3: "EPHEMERAL_SEQUENTIAL"}


class ZooKeeperNarrator(Narrator):
    """Shows a response with its result and its request, because a watch event can arrive between the two."""

    peer = "ZooKeeper"

    def __init__(self, shared: dict[Any, Any]) -> None:
        super().__init__(shared)
        self._reader = ZooKeeperReader()
        self._is_reconnecting = False

    def describe(self, message: bytes, sent: bool) -> Caption:
        parsed = self._reader.read(message, sent)
        if isinstance(parsed, Handshake):
            return self._handshake(parsed, sent)
        if isinstance(parsed, Notification):
            event = WATCH_EVENTS.get(parsed.event_type, "None")
            return Caption(event, fit("watch event", event, _short(parsed.path)))
        self.expects_close |= parsed.name == "closeSession"
        return _request(parsed) if sent else _response(parsed)

    def _handshake(self, handshake: Handshake, sent: bool) -> Caption:
        timeout_ms, session = handshake
        if sent:
            self._is_reconnecting = bool(session)
            text = f"connect (resumes the session {session:#x})" if session else "connect (a new session)"
            return Caption("connect", text, not session)
        if timeout_ms <= 0:
            return Caption("SESSIONEXPIRED", "SESSIONEXPIRED (for connect)")
        return Caption(
            "connected", f"connected session={session:#x} timeout={timeout_ms} ms", not self._is_reconnecting
        )


def _request(operation: Operation) -> Caption:
    name = operation.name
    parts = [f"[{_request(part).text}]" for part in operation.parts]
    if operation.data:
        parts.append(f"data={word(operation.data)}")
    if name == "create":
        parts.append(CREATE_MODES.get(operation.mode, f"mode={operation.mode}"))
    if operation.version >= 0:
        parts.append(f"version={operation.version}")
    if operation.watch:
        parts.append("watch=true")
    return Caption(name, fit(name, _short(operation.path), *parts), name in ROUTINE)


def _response(operation: Operation) -> Caption:
    name = operation.name
    if operation.parts:
        return Caption(name, fit(name, *(f"[{_response(part).text}]" for part in operation.parts)))
    request = f"(for {fit(name, _short(operation.path))})"
    if operation.error:
        return Caption(operation.error, fit(operation.error, request))
    result = ""
    if name == "create":
        result = _short(operation.path)
        request = "(for create)"
    elif name == "getData":
        result = f"data={word(operation.data)}"
    elif name == "getChildren":
        result = f"[{listed([_short(child) for child in operation.children])}]"
    return Caption("OK", fit("OK", result, request), name in ROUTINE)


def _short(path: str) -> str:
    """Shorten each UUID in a path, so that the sequence numbers of several children fit on one line."""
    return re.sub(r"([0-9a-f]{6})(?:[0-9a-f]{26}|[0-9a-f]{2}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})", r"\1...", path)
