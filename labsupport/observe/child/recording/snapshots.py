"""Copy a variable's value into a small tree of text, in the format of `view.run.values`.

The code is running against real servers meanwhile, so a snapshot must be quick and have no effect. It therefore calls
none of the learner's methods, and shows a large object, such as a client, only by the name of its class.
"""

from __future__ import annotations

import enum
import itertools
import re
import types
from collections import deque
from typing import Any

from labsupport.node.text import MASK, RAW_REPLIES, cut, masked

TYPE = ""
MAX_DEPTH = 3
MAX_ITEMS = 12
MAX_LEAVES = 60
MAX_LEAF_LENGTH = 120
MAX_INLINE_LENGTH = 300
MAX_ATTRIBUTES = 16
SECRET = re.compile("password|passwd|secret", re.IGNORECASE)
CODE = (type, types.ModuleType, types.FunctionType, types.MethodType, types.BuiltinFunctionType)
KAFKA_MODULES = ("cimpl", "confluent_kafka.cimpl")  # The name depends on the version of confluent-kafka.
# The classes of these modules are plain values, whose text is quick to compute and has no effect.
VALUE_MODULES = ("datetime", "decimal", "fractions", "ipaddress", "pathlib", "uuid")
_CONTAINERS: tuple[Any, ...] = (list, tuple, set, frozenset, deque)


def snapshot(name: str, value: Any) -> Any:
    """Return the tree of a variable's value."""
    return _Snapshot().named(name, value, depth=0)


def is_standard_value(value: Any) -> bool:
    """Return whether a value has a library's plain type, such as `datetime` or `UUID`, so that its text is safe."""
    kind = type(value)
    if kind.__module__ in KAFKA_MODULES:
        return kind.__name__ in ("KafkaError", "TopicPartition")
    return kind in (complex, range) or str(kind.__module__).partition(".")[0] in VALUE_MODULES


def inline(tree: Any) -> str:
    """Return the tree of a value on one line, much as Python would print it."""
    if isinstance(tree, str):
        return tree
    kind = tree[TYPE]
    parts = []
    for key, part in tree.items():
        if key != TYPE:
            label = f"{key[1:]}=" if key[0] == "." else f"{key[1:-1]}: " if "dict" in kind.lower() else ""
            parts.append(label + inline(part))
    brackets = {"list": ("[", "]"), "tuple": ("(", ",)" if len(parts) == 1 else ")"), "dict": ("{", "}")}
    if parts:
        brackets["set"] = ("{", "}")
    opening, closing = brackets.get(kind, (f"{kind}(", ")"))
    return cut(f"{opening}{', '.join(parts)}{closing}", MAX_INLINE_LENGTH)


class _Snapshot:
    def __init__(self) -> None:
        self._leaves = 0

    def named(self, name: str, value: Any, depth: int) -> Any:
        self._leaves += 1
        kind = type(value)
        if issubclass(kind, str | bytes) and SECRET.search(name):
            return repr(MASK)
        if (leaf := _leaf(value)) is not None:
            return leaf
        is_allowed = depth < MAX_DEPTH and self._leaves < MAX_LEAVES
        try:
            parts = _parts(value) if is_allowed else None
        except RuntimeError:  # Another thread has changed the container.
            parts = None
        if parts is None:
            return f"<{kind.__name__}{RAW_REPLIES if _returns_bytes(value) else '>'}"
        return {TYPE: kind.__name__} | {key: self.named(key, part, depth + 1) for key, part in parts.items()}


class _Text(str):
    """A remark that a tree shows without quotation marks."""


def _leaf(value: Any) -> str | None:
    kind = type(value)
    if value is None or kind in (bool, float):
        return repr(value)
    if kind is _Text:
        return str(value)
    if issubclass(kind, enum.Enum):
        return f"{kind.__name__}.{value._name_}"
    if issubclass(kind, int):
        return int.__repr__(value) if int.bit_length(value) < 256 else "<a very large int>"
    for base in (str, bytes, bytearray):
        if issubclass(kind, base):
            start = base.__getitem__(value, slice(4 * MAX_LEAF_LENGTH))
            return cut(masked(repr(start)), MAX_LEAF_LENGTH)
    return cut(repr(value), MAX_LEAF_LENGTH) if is_standard_value(value) else None


def _parts(value: Any) -> dict[str, Any] | None:
    """Return the parts of a value by the Python syntax that selects them, or None if it is not shown in parts."""
    kind = type(value)
    if issubclass(kind, dict):
        items = list(itertools.islice(dict.items(value), MAX_ITEMS))
        return _with_rest({f"[{_leaf(key) or _key(key)}]": item for key, item in items}, dict.__len__(value))
    if issubclass(kind, tuple) and hasattr(kind, "_fields"):
        return {f".{name}": item for name, item in zip(kind._fields, tuple.__iter__(value), strict=False)}
    for base in _CONTAINERS:
        if issubclass(kind, base):
            items = list(itertools.islice(base.__iter__(value), MAX_ITEMS))
            return _with_rest({f"[{index}]": item for index, item in enumerate(items)}, base.__len__(value))
    if issubclass(kind, BaseException):
        return {".args": value.args}
    if kind.__module__.endswith("_pb2") and hasattr(kind, "ListFields"):
        return {f".{field.name}": item for field, item in value.ListFields()}
    if kind.__module__ in KAFKA_MODULES and kind.__name__ == "Message":  # Its records have only methods.
        return {f".{name}()": getattr(value, name)() for name in ("key", "value", "partition", "offset")}
    return None if issubclass(kind, CODE) else _attributes(value)


def _key(key: Any) -> str:
    if type(key) is tuple:
        return f"({', '.join(_leaf(part) or '...' for part in key[:MAX_ITEMS])})"
    return f"<{type(key).__name__}>"


def _with_rest(parts: dict[str, Any], count: int) -> dict[str, Any]:
    return parts | {"[...]": _Text(f"{count - len(parts):,} more")} if count > len(parts) else parts


def _attributes(value: Any) -> dict[str, Any] | None:
    """Return the attributes of one of the learner's objects, or of a library's object that is mostly public data."""
    try:
        found = dict(object.__getattribute__(value, "__dict__"))
    except AttributeError:
        return None
    if type(value).__module__ != "__main__":
        public = {name: item for name, item in found.items() if not name.startswith("_")}
        is_data = 2 * len(public) > len(found) or hasattr(type(value), "__dataclass_fields__")
        is_record = is_data and len(found) <= MAX_ATTRIBUTES and not _has_connection(type(value))
        found = {name: item for name, item in public.items() if item is not None} if is_record else {}
    shown = itertools.islice(found.items(), MAX_ATTRIBUTES)
    return {f".{name}": item for name, item in shown if not issubclass(type(item), CODE)} or None


def _returns_bytes(value: Any) -> bool:
    """Return whether a value is a Redis client whose reads return bytes. A pipeline reads only while it watches."""
    if type(value).__module__ != "redis.client" or type(value).__name__ not in ("Redis", "Pipeline"):
        return False
    settings = getattr(vars(value).get("connection_pool"), "connection_kwargs", None)
    return settings is not None and vars(value).get("watching", True) and not settings.get("decode_responses")


def _has_connection(kind: type) -> bool:
    return hasattr(kind, "close")
