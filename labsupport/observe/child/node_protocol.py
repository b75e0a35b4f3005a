"""Define the messages between the judge's simulation and the child process that runs a learner's nodes.

The *judge* is the check's process (`node_judge`), and the child's side is in `child.nodes`. They take turns to
write. The child begins with `Ready`. After that, the judge sends one request, and the child responds with
the list of actions that the node took, in order:

    child   ["ready", {"Counter": ["add", "read"]}]
    judge   ["open_simulation", 7, ["n1", "c1"], ["n1"], {"n1": "Counter"}, false]
    child   []
    judge   ["node_started", "n1", 0.0, {}]
    child   [["set_timer", "gossip", 0.5]]
    judge   ["message_received", "n1", 0.2, "c1", {"type": "add", "delta": 3, "msg_id": 1}]
    child   [["save", {"total": 3}]]
    judge   ["save_finished", true]
    child   [["send", "c1", "add_ok", {}, 1]]

The simulator can crash a node during a save. `Save` is therefore always the last action of a line, and the handler
stays suspended until `SaveFinished` arrives.

A message is encoded as a list that holds its tag, followed by the fields of its record. Lists are used because one
check exchanges hundreds of thousands of messages. The child writes each response as one line of JSON. The judge
pickles its requests, which is faster, and safe in that direction only: the judge never unpickles anything.

The learner's code can write anything to the socket, so `decode_ready` and `decode_actions` validate the number and the
types of the fields. The simulator then validates an action's values, as it does for any other node.
"""

from __future__ import annotations

import json
import typing
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from labsupport.observe.child.reports import Frame

# ------------------------------------------------------------------------------------------------ from the judge


class OpenSimulation(NamedTuple):
    """A request to replace the previous simulation with a new one.

    Attributes:
        seed: The seed of the nodes' random number generators.
        names: The names of all nodes, including clients.
        peers: The names of the nodes that are not clients.
        class_names: Maps the name of each node that the child runs to the name of the learner's class.
        is_colliding: Whether the random number generators deliberately return colliding values.
    """

    seed: int
    names: list[str]
    peers: list[str]
    class_names: dict[str, str]
    is_colliding: bool


class NodeStarted(NamedTuple):
    """A node starts or restarts with the saved values `disk`. In every event, `now_s` is the time on its own clock."""

    node: str
    now_s: float
    disk: dict[str, Any]


class MessageReceived(NamedTuple):
    """A node receives a message that is not the response to an RPC."""

    node: str
    now_s: float
    sender: str
    body: dict[str, Any]


class TimerFired(NamedTuple):
    """A node's timer fires."""

    node: str
    now_s: float
    name: Any


class ResponseReceived(NamedTuple):
    """A node receives the response to the `Rpc` with the same `token`."""

    node: str
    now_s: float
    token: int
    body: dict[str, Any]


class WaitExpired(NamedTuple):
    """The `Rpc` with the same `token` times out, or the `Sleep` with that token ends."""

    node: str
    now_s: float
    token: int


class SaveFinished(NamedTuple):
    """The outcome of a `Save`. If `succeeded` is false, the node has crashed and its handler must not continue."""

    succeeded: bool


Event = NodeStarted | MessageReceived | TimerFired | ResponseReceived | WaitExpired
Request = OpenSimulation | Event | SaveFinished

# ------------------------------------------------------------------------------------------------ from the child


class Ready(NamedTuple):
    """The child has loaded the learner's classes. `handlers` maps each class's name to the message types it handles."""

    handlers: dict[str, list[str]]


class Send(NamedTuple):
    """The node has called `ctx.send` or `ctx.reply`. `in_reply_to` is set only in the response to an RPC."""

    dest: str
    wire_type: str
    fields: dict[str, Any]
    in_reply_to: int | None


class Rpc(NamedTuple):
    """A report that a handler awaits `ctx.rpc`. The judge quotes `token` when it sends the response or a timeout."""

    token: int
    dest: str
    wire_type: str
    fields: dict[str, Any]
    timeout_s: int | float


class Sleep(NamedTuple):
    """A report that a handler awaits `ctx.sleep`. The judge quotes `token` when it reports the end of the sleep."""

    token: int
    seconds: int | float


class SetTimer(NamedTuple):
    """The node has called `ctx.set_timer`. The name is usually a string, but can also be a number or a tuple."""

    name: Any
    seconds: int | float


class CancelTimer(NamedTuple):
    """The node has called `ctx.cancel_timer`."""

    name: Any


class Note(NamedTuple):
    """The node has called `ctx.note`."""

    what: Any
    facts: dict[str, Any]


class Save(NamedTuple):
    """A handler is suspended in `ctx.save`."""

    values: dict[str, Any]


class HandlerFailed(NamedTuple):
    """A handler has raised an exception, which ends the simulation.

    Attributes:
        violation: The name of the resulting `Violated`.
        what, cause, do: The parts of a `LabError`. For any other exception, `what` is its `repr` and the rest is empty.
        kind, message, frames: The exception's class name, text and traceback. Pass them to `Failure.of`, which
            validates the frames.
    """

    violation: str
    what: str
    cause: str
    do: str
    kind: str
    message: str
    frames: list[Frame]


Action = Send | Rpc | Sleep | SetTimer | CancelTimer | Note | Save | HandlerFailed

# ------------------------------------------------------------------------------------------------ encoding

REQUESTS: Mapping[str, type[Request]] = {
    "open_simulation": OpenSimulation,
    "node_started": NodeStarted,
    "message_received": MessageReceived,
    "timer_fired": TimerFired,
    "response_received": ResponseReceived,
    "wait_expired": WaitExpired,
    "save_finished": SaveFinished,
}
ACTIONS: Mapping[str, type[Action]] = {
    "send": Send,
    "rpc": Rpc,
    "sleep": Sleep,
    "set_timer": SetTimer,
    "cancel_timer": CancelTimer,
    "note": Note,
    "save": Save,
    "handler_failed": HandlerFailed,
}
SIZE_BYTES = 4  # A pickled request is preceded by its size.
_DECODER = json.JSONDecoder(parse_constant=int)  # `int` raises ValueError for NaN and Infinity, which are not JSON.
_GREETINGS = {"ready": Ready}
_TAGS = {record: tag for table in (REQUESTS, ACTIONS, _GREETINGS) for tag, record in table.items()}


def _runtime_type(annotation: Any) -> Any:
    """Return the argument for `isinstance` that matches a field's annotation, ignoring the types of any items."""
    if annotation is Any:
        return object
    origin = typing.get_origin(annotation)
    if origin in (dict, list):
        return origin
    return typing.get_args(annotation) or annotation


_FIELD_TYPES = {
    record: tuple(map(_runtime_type, typing.get_type_hints(record).values())) for record in (Ready, *ACTIONS.values())
}


class ProtocolError(ValueError):
    """The child has sent data that is not a message of this protocol. The text shows the start of that data."""

    def __init__(self, data: object) -> None:
        super().__init__(repr(data)[:100])


def parse(text: str) -> Any:
    """Return the one JSON value of which `text` consists, or raise ValueError."""
    value, end = _DECODER.raw_decode(text)
    if end != len(text):
        raise ProtocolError(text[end:])
    return value


def json_writer() -> Callable[[object], str]:
    """Return a function like `json.dumps` that reuses its encoder, whose creation costs more than a short message."""
    make = getattr(json.encoder, "c_make_encoder", None)
    if make is None:
        return json.dumps
    default = json.JSONEncoder().default
    encoder = make(None, default, json.encoder.encode_basestring_ascii, None, ":", ",", False, False, True)
    return lambda value: "".join(encoder(value, 0))


def encode(message: Request | Ready | Action) -> tuple:
    """Return a message's tag and fields, ready for `json.dumps`."""
    return (_TAGS[type(message)], *message)


def encode_actions(actions: list[Action]) -> list[tuple]:
    """Return the child's response to a request, ready for `json.dumps`."""
    return [(_TAGS[type(action)], *action) for action in actions]


def decode_request(data: list | tuple) -> Request:
    """Return the record for a parsed request. It needs no validation, because the judge is trusted."""
    return tuple.__new__(REQUESTS[data[0]], data[1:])


def decode_ready(data: Any) -> Ready:
    """Return the record for the child's parsed first line, or raise `ProtocolError`."""
    (ready,) = _validated([data], _GREETINGS)
    for wire_types in ready.handlers.values():
        if not isinstance(wire_types, list) or not all(isinstance(wire_type, str) for wire_type in wire_types):
            raise ProtocolError(data)
    return ready


def decode_actions(data: Any) -> list[Action]:
    """Return the records for the child's parsed response to a request, or raise `ProtocolError`."""
    if not isinstance(data, list):
        raise ProtocolError(data)
    return _validated(data, ACTIONS)


def restore_tuple(name: Any) -> Any:
    """Convert a name that JSON has turned into a list back into a tuple, so that it is hashable again."""
    return tuple(map(restore_tuple, name)) if isinstance(name, list) else name


def _validated(messages: list, records: Mapping[str, Any]) -> list:
    """Return the records that `messages` encode, if each tag is in `records` and each field has its annotated type."""
    decoded = []
    for data in messages:
        if not (type(data) is list and data and type(data[0]) is str and data[0] in records):
            raise ProtocolError(data)
        record = records[data[0]]
        fields = data[1:]
        types = _FIELD_TYPES[record]
        if len(fields) != len(types) or not all(map(isinstance, fields, types)):
            raise ProtocolError(data)
        decoded.append(tuple.__new__(record, fields))
    return decoded
