"""Test the encoding of the messages between the judge and a learner's nodes, and the validation of a child's data."""

import json
import re
import typing

import pytest

from labsupport.observe.child import node_protocol as protocol
from labsupport.observe.child import reports

FRAME = reports.Frame("answer.py", 3, "on_add", "1 / 0")
REQUESTS = [
    protocol.OpenSimulation(7, ["n1", "c1"], ["n1"], {"n1": "Counter"}, is_colliding=False),
    protocol.NodeStarted("n1", 0.0, {"total": 3}),
    protocol.MessageReceived("n1", 0.1, "c1", {"type": "read"}),
    protocol.TimerFired("n1", 0.2, "gossip"),
    protocol.ResponseReceived("n1", 0.3, 1, {"type": "read_ok"}),
    protocol.WaitExpired("n1", 0.4, 2),
    protocol.SaveFinished(succeeded=True),
]
ACTIONS = [
    protocol.Send("n2", "add", {"delta": 1}, in_reply_to=None),
    protocol.Send("c1", "add_ok", {}, in_reply_to=4),
    protocol.Rpc(1, "n2", "read", {}, timeout_s=0.5),
    protocol.Sleep(2, seconds=1),
    protocol.SetTimer("gossip", 0.5),
    protocol.CancelTimer(3),
    protocol.Note("leader", {"term": 2}),
    protocol.Save({"total": 3}),
    protocol.HandlerFailed("KeyError in on_add", "KeyError(1)", "", "", "KeyError", "1", []),
]


def through_json(value):
    return json.loads(json.dumps(value))


def with_types(records):
    """Pair each record with its class, because named tuples of different classes can be equal."""
    return [(type(record), record) for record in records]


def test_every_request_survives_a_round_trip():
    assert set(map(type, REQUESTS)) == set(typing.get_args(protocol.Request))
    decoded = [protocol.decode_request(through_json(protocol.encode(request))) for request in REQUESTS]
    assert with_types(decoded) == with_types(REQUESTS)


def test_every_action_survives_a_round_trip():
    assert set(map(type, ACTIONS)) == set(typing.get_args(protocol.Action))
    decoded = protocol.decode_actions(through_json(protocol.encode_actions(ACTIONS)))
    assert with_types(decoded) == with_types(ACTIONS)


def test_the_documented_conversation_is_valid():
    (_, greeting), *turns = re.findall(r"^ *(child|judge) +(\[.*)$", protocol.__doc__, re.MULTILINE)
    assert protocol.decode_ready(json.loads(greeting)).handlers == {"Counter": ["add", "read"]}
    assert [sender for sender, _ in turns] == ["judge", "child"] * 4
    for sender, line in turns:
        if sender == "judge":
            encoded = protocol.encode(protocol.decode_request(json.loads(line)))
        else:
            encoded = protocol.encode_actions(protocol.decode_actions(json.loads(line)))
        assert json.dumps(encoded) == line


@pytest.mark.parametrize(
    "response",
    [
        5,
        {},
        [5],
        [[]],
        [[["send"]]],
        [{"save": {}}],
        [["unknown"]],
        [["save_finished", True]],
        [["ready", {}]],
        [["save"]],
        [["save", {}, {}]],
        [["save", []]],
        [["send", 1, "add", {}, None]],
        [["send", "n1", "add", {}, "1"]],
        [["sleep", [], 1.0]],
        [["set_timer", "gossip", "1"]],
        [["handler_failed", "name", {}, "", "", "KeyError", "1", []]],
    ],
    ids=json.dumps,
)
def test_a_malformed_response_is_rejected(response):
    with pytest.raises(protocol.ProtocolError):
        protocol.decode_actions(response)


@pytest.mark.parametrize(
    "greeting", [[], ["ready"], ["save", {}], ["ready", []], ["ready", {"A": 5}], ["ready", {"A": [5]}]], ids=json.dumps
)
def test_a_malformed_greeting_is_rejected(greeting):
    with pytest.raises(protocol.ProtocolError):
        protocol.decode_ready(greeting)


def test_a_reported_frame_is_a_list_on_the_wire_and_a_record_afterward():
    line = reports.encode(reports.Failed("ZeroDivisionError", "division by zero", [FRAME]))
    assert json.loads(line)["frames"] == [["answer.py", 3, "on_add", "1 / 0"]]
    assert with_types(reports.decode(line).frames) == with_types([FRAME])


def test_a_nested_tuple_survives_as_a_timer_name():
    name = ("retry", (1, ("n2", 3)))
    assert protocol.restore_tuple(json.loads(json.dumps(name))) == name
