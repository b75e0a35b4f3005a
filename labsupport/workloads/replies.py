"""Validate replies. A reply must have exactly the fields that the protocol specifies, each with the right type.

As in Maelstrom, an unknown field is an error, so that a misspelled name does not go unnoticed.
"""

from __future__ import annotations

import dataclasses
import json
from collections.abc import Callable, Mapping
from typing import Any

from labsupport.node.text import cut

MAX_BODY_CHARACTERS = 400  # An error message truncates a longer body.


@dataclasses.dataclass(frozen=True)
class FieldType:
    """The type of a field in a reply.

    Args:
        example: A valid value in JSON, for error messages.
        holds: Returns whether a value has this type.
    """

    example: str
    holds: Callable[[Any], bool]


Fields = Mapping[str, FieldType]


def is_integer(value: Any) -> bool:
    """Return whether `value` is a JSON integer. This excludes booleans, which Python counts as integers."""
    return isinstance(value, int) and not isinstance(value, bool)


def is_list(value: Any) -> bool:
    """Return whether `value` is a list or null. Some languages encode an empty list as null, as Maelstrom allows."""
    return value is None or isinstance(value, list)


def _is_offsets(value: Any) -> bool:
    return isinstance(value, dict) and all(map(is_integer, value.values()))


def _is_messages(value: Any) -> bool:
    """Return whether `value` maps keys to lists of [offset, message]."""
    return isinstance(value, dict) and all(
        is_list(pairs) and all(map(_is_offset_and_message, pairs or ())) for pairs in value.values()
    )


def _is_offset_and_message(pair: Any) -> bool:
    return isinstance(pair, list) and len(pair) == 2 and is_integer(pair[0])


def _is_steps(value: Any) -> bool:
    return isinstance(value, list) and all(isinstance(step, list) and len(step) == 3 for step in value)


ANYTHING = FieldType("...", lambda value: True)
INTEGER = FieldType("7", is_integer)
LIST = FieldType("[1, 2]", is_list)
OFFSETS = FieldType('{"k": 7}', _is_offsets)
MESSAGES = FieldType('{"k": [[7, "a"]]}', _is_messages)
STEPS = FieldType('[["r", 1, [2]]]', _is_steps)


class MalformedReply(Exception):
    """A reply does not match the protocol."""


def check_reply(request: dict[str, Any], reply: dict[str, Any], replies: Mapping[str, Fields], node: str) -> None:
    """Check that a reply has the type and the fields that the protocol specifies.

    Args:
        request: The body of the request.
        reply: The body of the reply.
        replies: Maps each type of request to the fields of its reply.
        node: The name of the node that replied.

    Raises:
        MalformedReply: The reply has another form. The message lists the differences and shows the expected form.

    >>> check_reply({"type": "add"}, {"type": "add_ok", "value": 1}, {"add": {}}, "n1")
    Traceback (most recent call last):
    labsupport.workloads.replies.MalformedReply: n1 responded to {"type": "add"} with {"type": "add_ok", "value": 1}: \
the field "value" is unknown. Expected: {"type": "add_ok"}.
    """
    fields = replies[request["type"]]
    expected_type = f"{request['type']}_ok"
    problems = []
    if reply.get("type") != expected_type:
        problems.append(f"its type is {_to_json(reply.get('type'))}")
    problems += [f'it lacks the field "{name}"' for name in fields if name not in reply]
    allowed = {"type", "msg_id", "in_reply_to", *fields}
    problems += [f'the field "{name}" is unknown' for name in reply if name not in allowed]
    for name, field_type in fields.items():
        if name in reply and not field_type.holds(reply[name]):
            problems.append(f"{name} is {_to_json(reply[name])}")
    if reply.get("msg_id") is not None and not is_integer(reply["msg_id"]):
        problems.append(f"msg_id is {_to_json(reply['msg_id'])}")
    if problems:
        examples = [f'"{name}": {field_type.example}' for name, field_type in fields.items()]
        expected = ", ".join([f'"type": "{expected_type}"', *examples])
        received = {name: value for name, value in reply.items() if name != "in_reply_to"}
        raise MalformedReply(
            f"{node} responded to {_to_json(request)} with {_to_json(received)}: {'; '.join(problems)}. "
            f"Expected: {{{expected}}}."
        )


def _to_json(value: Any) -> str:
    return cut(json.dumps(value, ensure_ascii=False), MAX_BODY_CHARACTERS)
