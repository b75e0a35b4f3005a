"""Capture what the learner's function has returned, before a driver or JSON converts it.

A check compares a converted value, such as a sorted list of strings. A card must show the result itself, so a driver
sends both in one `Returned`:

    def call(given, tell):                                   # This runs in the child.
        return capture(given.is_leader(), bool)

    returned = self.launch("candidate", call).result()       # This runs in the check.
    self.must(returned.value, "", f"is_leader returned {returned}")
"""

from __future__ import annotations

import dataclasses
import json
import types
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from labsupport.node.text import cut
from labsupport.observe.child.recording.snapshots import inline, snapshot

MAX_QUOTE_LENGTH = 300
MAX_VALUE_LENGTH = 900_000  # A longer value would not fit into one of a `Peer`'s messages.
JSON_KEY = "the learner's result"
BRACKETS: dict[Any, str] = {dict: "{}", list: "[]", tuple: "()", set: "{}", frozenset: "{}", deque: "[]"}
VIEWS: tuple[Any, ...] = (type({}.keys()), type({}.values()), type({}.items()))
LAZY = (types.GeneratorType, types.CoroutineType, types.AsyncGeneratorType)


@dataclasses.dataclass(frozen=True, repr=False)
class Returned:
    """A result of the learner's code. It prints as `text`, and arrives in the check as an object of this class.

    Attributes:
        value: The JSON value that the check compares. It is None if the result has no such form, or is huge.
        text: The result as Python would show it.
    """

    value: Any
    text: str = dataclasses.field(compare=False)

    def __repr__(self) -> str:
        return self.text


def capture(result: Any, convert: Callable[[Any], Any] = lambda result: result) -> Returned:
    """Quote a result, and only then convert it for the comparison."""
    text = quote(result)
    return Returned(_as_json(convert(result)), text)


def capture_items(result: Any, convert: Callable[[Any], Any] = lambda item: item) -> Returned:
    """Quote a result that may be any iterable, and convert it to a list. `convert` may reject an item by raising."""
    text = quote(result)
    try:
        iterator = iter(result)
    except TypeError:
        return Returned(None, text)
    items = list(iterator)
    if iterator is result:
        text = cut(f"{text} with the items {quote(items)}", MAX_QUOTE_LENGTH)
    try:
        return Returned(_as_json([convert(item) for item in items]), text)
    except (TypeError, ValueError):
        return Returned(None, text)


def as_text(value: object) -> str:
    """Return a string as it is, and quote any other value."""
    return value if isinstance(value, str) else quote(value)


def quote(value: object) -> str:
    """Return the start of a value's text, as `repr` would write it, but without memory addresses.

    This never calls one of the learner's methods, which could fail or hang, and never advances an iterator.
    """
    text = ""
    try:
        for piece in _pieces(value):
            text += piece
            if len(text) > MAX_QUOTE_LENGTH:
                break
    except Exception:  # For example, another thread has changed a container.
        return f"<{type(value).__name__}>"
    return cut(text, MAX_QUOTE_LENGTH)


def _pieces(value: Any, name: str = "") -> Iterator[str]:
    """Yield a value's text lazily, so that a huge or circular value costs no more than its start.

    `name` is the value's key in a dictionary. A key such as "password" hides a string.
    """
    kind = type(value)
    base = next((base for base in (*BRACKETS, *VIEWS) if issubclass(kind, base)), None)
    if base is None or hasattr(kind, "_fields"):
        yield _single(value, name)
        return
    size = base.__len__(value)
    if base in (set, frozenset) and not size:
        yield f"{kind.__name__}()"
        return
    is_literal = kind in (dict, list, tuple, set)
    opening, closing = tuple(BRACKETS.get(base, "[]"))
    yield opening if is_literal else f"{kind.__name__}({opening}"
    items: Iterable[Any] = dict.items(value) if base is dict else base.__iter__(value)
    for index, item in enumerate(items):
        yield ", " if index else ""
        if base is dict:
            yield from _pieces(item[0])
            yield ": "
            yield from _pieces(item[1], name=item[0] if type(item[0]) is str else "")
        else:
            yield from _pieces(item)
    yield "," if base is tuple and size == 1 else ""
    yield closing if is_literal else f"{closing})"


def _single(value: Any, name: str) -> str:
    kind = type(value)
    if kind in LAZY:
        return f"<{kind.__name__} object {value.__qualname__}>"
    if kind in (types.FunctionType, types.BuiltinFunctionType):
        return f"<function {value.__qualname__}>"
    if kind is types.MethodType:
        return f"<bound method {value.__qualname__}>"
    if issubclass(kind, type):
        return type.__repr__(value)
    if issubclass(kind, BaseException):
        return f"{kind.__name__}({', '.join(map(quote, value.args))})"
    return inline(snapshot(name, value))


def _as_json(value: Any) -> Any:
    try:
        text = json.dumps(value, default=quote)
    except (TypeError, ValueError, RecursionError):  # It has a key such as a tuple, or is circular.
        return None
    return json.loads(text) if len(text) <= MAX_VALUE_LENGTH else None


def to_json(value: object) -> object:
    """Serve as the `default` of `json.dumps`. An object that is not a `Returned` becomes its `repr`."""
    return {JSON_KEY: [value.value, value.text]} if isinstance(value, Returned) else repr(value)


def from_json(fields: dict[str, Any]) -> object:
    """Serve as the `object_hook` of `json.loads`."""
    if JSON_KEY not in fields:
        return fields
    value, text = fields[JSON_KEY]
    return Returned(value, cut(str(text), MAX_QUOTE_LENGTH))
