"""Format the values of a message so that they fit on one line."""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from labsupport.node.text import cut
from labsupport.observe.wiretap.events import MAX_TEXT_LENGTH
from labsupport.observe.wiretap.reader import as_text

MASK = "***"  # This is shown in place of a password.
MIN_PART_LENGTH = 24  # `fit` does not shorten a value below this length.
MAX_ITEMS = 8  # A list shows this many items.


class Verbatim(str):
    """Text that is already formatted, and needs no quotes."""

    __slots__ = ()


def word(data: bytes | str) -> str:
    """Return an argument as text, in quotes if it is empty or contains a space. JSON needs no quotes."""
    text = as_text(data)
    return f'"{text}"' if not text or (" " in text and text[0] not in "{[") else text


def quoted(payload: bytes) -> str:
    """Return a payload in quotes, which set it apart from the message's other fields. JSON needs none."""
    text = as_text(payload)
    return text if text.startswith(("{", "[")) else f'"{text}"'


def compact(value: Any) -> str:
    """Format a JSON value with few characters, as in ``{key: lock, lease: 7}``."""
    if isinstance(value, Verbatim):
        return value
    if isinstance(value, dict):
        return "{" + ", ".join(f"{name}: {compact(content)}" for name, content in value.items()) + "}"
    if isinstance(value, list):
        return f"[{listed([compact(item) for item in value])}]"
    return word(value) if isinstance(value, (str, bytes)) else json.dumps(value, default=str)


def settings(values: dict[str, Any]) -> list[str]:
    """Format named values as ``name=value``."""
    return [f"{name}={compact(value)}" for name, value in values.items()]


def with_units(values: Mapping[str, Any], durations: Collection[str], unit: str, per_unit: int = 1) -> dict[str, Any]:
    """Return `values` with a unit after each of its `durations`, of which the protocol counts `per_unit` to the unit.

    A value that is no whole number stays as it is, because the server may reject it.
    """

    def with_unit(value: Any) -> Any:
        if isinstance(value, list):
            return [with_unit(item) for item in value]
        is_number = re.fullmatch(r"[0-9]{1,30}", str(value))
        return Verbatim(f"{int(value) / per_unit:.15g} {unit}") if is_number else value

    return {name: with_unit(value) if name in durations else value for name, value in values.items()}


def set_apart(values: Mapping[str, Any], table: str, reserved: Collection[str]) -> dict[str, Any]:
    """Return a `table` of the client's own names, with a prefix for each that would pass for a `reserved` one."""
    return {f"{table}.{name}" if name in reserved else name: value for name, value in values.items()}


def listed(items: list[str], separator: str = ", ") -> str:
    """Join the items. If there are many, replace those in the middle by their number."""
    if len(items) > MAX_ITEMS:
        items = [*items[: MAX_ITEMS - 2], f"({len(items) - MAX_ITEMS + 1} more)", items[-1]]
    return separator.join(items)


def format_payloads(payloads: Sequence[bytes | str]) -> str:
    """Describe the payloads of one or more messages on one line, for a note about their publication."""
    texts = [word(payload) for payload in payloads]
    if len(texts) > 3:
        return f"{len(texts)} messages, from {fit(texts[0], 'to', texts[-1])}"
    return fit(*texts, separator=", ")


def fit(*parts: str, separator: str = " ") -> str:
    """Join the non-empty parts. If they do not fit on a line, shorten the longest ones so that the others survive."""
    kept = [part for part in parts[:MAX_TEXT_LENGTH] if part]
    room = MAX_TEXT_LENGTH - len(separator) * (len(kept) - 1)
    for position, length in enumerate(sorted(map(len, kept))):
        share = room // (len(kept) - position)
        if length > share:
            return separator.join(cut(part, max(share, MIN_PART_LENGTH)) for part in kept)
        room -= length
    return separator.join(kept)
