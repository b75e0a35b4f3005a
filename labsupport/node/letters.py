"""Create messages from a type name and field values, without a `@message` class. The code that checks an exercise needs
such messages, because the learner's message classes exist only in the learner's process.
"""

from __future__ import annotations

import functools
from collections.abc import Callable, Mapping
from typing import Any

from labsupport.errors import LearnerError
from labsupport.node.codec import body, from_body
from labsupport.node.json_values import copied
from labsupport.node.messages import Error, Message


class Letter(Message):
    """A message that needs no `@message` declaration. A subclass is generated at run time for each combination of
    message type and field names.
    """

    __slots__ = ("_parts",)
    _parts: tuple

    @classmethod
    def _unpack(cls, parts: tuple, sender: str, msg_id: int | None) -> Letter:
        letter = object.__new__(cls)
        letter._parts = parts
        letter._sender = sender
        letter._msg_id = msg_id
        letter._answered = False
        return letter

    def _pack(self) -> tuple:
        return self._parts

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):
            raise AttributeError(name)
        for place, field in enumerate(self.wire_names):
            if field == name.rstrip("_"):
                return copied(self._parts[place])
        raise LearnerError(
            f"Your {self.wire_type} message has no field {name!r}, which the receiver needs.",
            cause=f"the message has {', '.join(self.wire_names) or 'no fields'}",
            do="send the message as the exercise describes it",
        )

    def __repr__(self) -> str:
        fields = zip(self.wire_names, self._parts, strict=True)
        return f"{type(self).__name__}({', '.join(f'{name}={value!r}' for name, value in fields)})"


def letter(wire_type: str, fields: Mapping[str, Any]) -> Message:
    """Return a message whose JSON "type" is `wire_type` and whose fields are `fields`. The field values must be
    JSON-compatible.

    >>> letter("broadcast", {"message": 7})
    Broadcast(message=7)
    """
    return _kind(wire_type, *fields)._unpack(tuple(fields.values()), "", None)


def opened(handler: Callable, kind: type[Letter], written: Callable) -> Callable:
    """Wrap a handler so that it receives instances of the learner's message class instead of `Letter` objects.

    The handler is returned unchanged if the learner has defined no matching class.

    Args:
        handler: The bound handler of the running node, whose globals contain only the names that its code uses.
        kind: The `Letter` subclass of the incoming messages.
        written: The original handler function, whose globals are searched for the learner's class.
    """
    # Look for the learner's message class in the handler's globals instead of the registry `KNOWN`, because the
    # registry may hold a class of the same name from another notebook.
    beside = getattr(written, "__globals__", {}).values()
    kinds = [one for one in beside if isinstance(one, type) and issubclass(one, Message)]
    theirs = next((one for one in kinds if one.wire_type == kind.wire_type), None)
    if theirs is None or not {*kind.wire_names} <= {*theirs.wire_names}:
        return handler
    return lambda letter, sender, ctx: handler(from_body(body(letter, letter._msg_id), sender, theirs), sender, ctx)


@functools.lru_cache(maxsize=1000)
def _kind(wire_type: str, *names: str) -> Any:
    if (wire_type, *names) == ("error", "code", "text"):
        return Error
    space = {"__slots__": (), "wire_type": wire_type, "wire_names": names}
    return type(wire_type.title().replace("_", ""), (Letter,), space)
