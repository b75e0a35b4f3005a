"""Describe Redis commands and their results: https://redis.io/docs/latest/develop/reference/protocol-spec/."""

from __future__ import annotations

import collections
import dataclasses
from typing import Any

from labsupport.observe.wiretap.events import MAX_TEXT_LENGTH, Caption, one_line
from labsupport.observe.wiretap.narrators.fields import MASK, fit, listed, word
from labsupport.observe.wiretap.narrators.narrator import Narrator
from labsupport.observe.wiretap.reader import as_text
from labsupport.observe.wiretap.resp import NULL, Value, read_command, read_value

ROUTINE_COMMANDS = ("AUTH", "CLIENT", "HELLO", "PING", "SELECT")
DIGEST_LENGTH = 8


@dataclasses.dataclass
class _Command:
    """A command that is waiting for its reply. `short` is its name and first key."""

    name: str
    short: str
    is_pipelined: bool
    arguments: list[bytes]


class RespNarrator(Narrator):
    """Shows a reply by its value. A reply in a pipeline also names its command."""

    peer = "Redis"

    def __init__(self, shared: dict[Any, Any]) -> None:
        super().__init__(shared)
        self._pending: collections.deque[_Command] = collections.deque()
        self._queued: list[str] = []  # These are the commands of the open transaction.

    def notice(self, message: bytes, sent: bool) -> bool:
        return not sent  # This shows the messages of a subscription, which answer no command.

    def describe(self, message: bytes, sent: bool) -> Caption:
        return self._command(message) if sent else self._reply(message)

    def _command(self, message: bytes) -> Caption:
        _, arguments = read_command(message)
        name = as_text(arguments[0]).upper()
        words = [word(argument) for argument in arguments[1:]]
        keywords = [each.upper() for each in words]
        key = words[:1]
        if name == "AUTH":
            words = key = [MASK]
        elif name == "HELLO" and "AUTH" in keywords:
            words[keywords.index("AUTH") + 1 :] = [MASK]
        elif name in ("EVAL", "EVAL_RO") and words:
            words[0] = _script(arguments[1])
            key = words[2:3]
        elif name in ("EVALSHA", "EVALSHA_RO") and words:
            words[0] = words[0][:DIGEST_LENGTH]
            key = words[2:3]
        elif name == "SCRIPT" and keywords[:1] == ["LOAD"]:
            words[1:] = map(_script, arguments[2:])
        if self._pending:
            self._pending[-1].is_pipelined = True
        self._pending.append(_Command(name, one_line(" ".join([name, *key]), 40), bool(self._pending), arguments))
        return Caption(name, fit(name, *words), name in ROUTINE_COMMANDS)

    def _reply(self, message: bytes) -> Caption:
        _, reply = read_value(message)
        is_reply = self._pending and reply.is_reply_to(self._pending[0].arguments)
        command = self._pending.popleft() if is_reply else _Command("", "", False, [])
        value = _value(reply)
        is_error = reply.is_error
        label = value.split()[1] if is_error else value
        is_queued = reply == Value(b"+", b"QUEUED")
        remark = f"(for {command.short})" if command.is_pipelined else ""
        if is_queued:
            self._queued.append(command.short)
        elif command.name in ("EXEC", "DISCARD"):
            if command.name == "EXEC":
                remark = f"(for EXEC of {listed(self._queued) or 'no commands'})"
            if value == "nil":
                remark = "(EXEC was aborted, because a watched key has changed)"
            self._queued = []
        elif command.name == "SCRIPT" and reply.kind == b"$" and len(reply.text) == 40:
            label = value = value[1 : 1 + DIGEST_LENGTH]
        is_routine = command.name in ROUTINE_COMMANDS or (not is_error and (is_queued or command.name == "MULTI"))
        return Caption(label, fit(value, remark), is_routine and not label.startswith(("NOAUTH", "WRONGPASS")))


def _script(source: bytes) -> str:
    return f'"{one_line(source.decode(errors="replace"), MAX_TEXT_LENGTH)}"'


def _value(value: Value) -> str:
    """Format a value. A string has quotes, so that it differs from a number, from OK and from nil."""
    if value == NULL:
        return "nil"
    kind = value.kind
    items = [_value(item) for item in value.items]
    if kind in b"*~>":
        return f"[{listed(items)}]"
    if kind == b"%":
        return "{" + listed([f"{key}: {item}" for key, item in zip(items[::2], items[1::2], strict=True)]) + "}"
    text = as_text(value.text)
    if value.is_error:
        return f"(error) {text}"
    if kind == b"#":
        return "true" if text == "t" else "false"
    return f'"{text}"' if kind in b"$=" else text
