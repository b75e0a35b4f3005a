"""Test message definition, validation and serialization, and that the fast copy equals a JSON round trip."""

from __future__ import annotations

import json
import math

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from labsupport.errors import LearnerError
from labsupport.node import codec, json_values, messages
from labsupport.node.codec import body, from_body
from labsupport.node.messages import message


@message
class Sample:
    number: int
    anything: object = None


@message
class Cas:
    key: str
    from_: int
    to: int


numbers = st.integers() | st.floats(allow_nan=False, allow_infinity=False) | st.booleans() | st.none()
json_like = st.recursive(
    numbers | st.text(),
    lambda inner: st.lists(inner) | st.tuples(inner, inner) | st.dictionaries(st.text(), inner),
    max_leaves=20,
)


@settings(deadline=None)  # Hypothesis's deadline would fail on a busy machine.
@given(json_like)
def test_the_fast_copy_equals_a_json_round_trip(value):
    through_text = json.loads(json.dumps(value))
    copy = json_values.plain(value)
    assert repr(copy) == repr(through_text)
    assert repr(json_values.copied(copy)) == repr(through_text)


@settings(deadline=None)
@given(json_like)
def test_a_message_is_unchanged_by_encoding_and_decoding(value):
    sent = Sample(3, value)
    received = from_body(json.loads(codec.text(body(sent))), "n2")
    assert body(received) == body(sent)
    assert type(sent)._unpack(sent._pack(), "n2", None) == received


def test_mutating_a_received_message_affects_neither_the_sender_nor_other_deliveries():
    inner = [{"term": 1}]
    sent = Sample(1, inner)
    packed = sent._pack()
    Sample._unpack(packed, "n1", None).anything[0]["term"] = 99
    assert inner == [{"term": 1}] == Sample._unpack(packed, "n1", None).anything


def test_a_field_named_after_a_keyword_loses_its_trailing_underscore_on_the_wire():
    assert body(Cas("x", 1, 2), 7, 3) == {
        "type": "cas", "msg_id": 7, "in_reply_to": 3, "key": "x", "from": 1, "to": 2,
    }  # fmt: skip
    assert from_body({"type": "cas", "key": "x", "from": 1, "to": 2, "extra": 0}) == Cas("x", 1, 2)


@pytest.mark.parametrize(
    "name, wire", [("Ping", "ping"), ("AppendEntries", "append_entries"), ("RPCReply", "rpc_reply")]
)
def test_the_wire_type_is_the_name_in_snake_case(name, wire):
    assert messages.snake(name) == wire


@pytest.mark.parametrize(
    "value, expected",
    [
        ({1, 2}, "sorted"),
        (b"x", "decode"),
        (math.nan, "NaN"),
        ({1: 2}, "JSON keys must be strings"),
        (Sample(1), "another message"),
        (len, "JSON"),
        ([[{"a": {3}}]], "sorted"),
    ],
)
def test_a_value_that_json_cannot_represent_is_rejected_with_advice(value, expected):
    with pytest.raises(LearnerError, match=expected):
        body(Sample(1, value))


def test_a_value_that_contains_itself_is_refused():
    endless = []
    endless.append(endless)
    with pytest.raises(LearnerError, match="circular reference"):
        body(Sample(1, endless))


def test_a_fields_declared_type_is_enforced():
    with pytest.raises(LearnerError, match=r"Sample.number is declared as int and holds 'three'"):
        body(Sample("three"))


def test_a_missing_field_and_an_unknown_message_type_are_reported():
    with pytest.raises(LearnerError, match="without the field 'number'"):
        from_body({"type": "sample"})
    with pytest.raises(LearnerError, match="no @message class has that name"):
        from_body({"type": "never_heard_of"})


def test_a_field_name_reserved_by_the_protocol_is_rejected():
    with pytest.raises(LearnerError, match="msg_id"):

        @message
        class Bad:
            msg_id: int


def test_a_message_name_that_collides_with_on_start_is_rejected():
    with pytest.raises(LearnerError, match="cannot be called Start"):

        @message
        class Start:
            pass


def test_assigning_to_a_misspelled_field_raises():
    with pytest.raises(AttributeError):
        Sample(1).nubmer = 3


def test_a_message_class_can_be_defined_in_a_module_missing_from_sys_modules():
    space = {"__name__": "nowhere_to_be_found"}
    program = "from __future__ import annotations\nfrom labsupport.node.messages import message\n"
    exec(program + "@message\nclass Homeless:\n    number: int\n", space)
    assert body(space["Homeless"](1)) == {"type": "homeless", "number": 1}


def test_a_mutable_default_is_rejected_with_advice():
    with pytest.raises(LearnerError, match="remove the default"):

        @message
        class Shared:
            seen: list = []  # noqa: RUF012
