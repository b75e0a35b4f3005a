"""Property tests for the tap's protocol decoders.

A conversation is a list of turns, each of which holds the bytes that one side sends before the other side responds.
The tests feed conversations to a decoder as the tap does, in arbitrary chunks and with arbitrary damage.
"""

from __future__ import annotations

import base64
import dataclasses
import itertools
import json
import struct
from collections.abc import Callable, Sequence

import pika.frame
import pika.spec
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from labsupport.observe.wiretap import DECODERS, Caption, MalformedMessage, WireEvent
from labsupport.observe.wiretap.narrators import NARRATORS, Transcript
from labsupport.observe.wiretap.reader import UnreadableMessage

Turn = tuple[bool, bytes]  # The flag is true if the client sends the bytes.
CLIENT = True
SERVER = False

seeded = settings(derandomize=True, database=None, deadline=None, max_examples=40)
every_protocol = pytest.mark.parametrize("scheme", DECODERS)
names = st.text("abcxyz019_à", min_size=1, max_size=8)
payloads = st.binary(max_size=40) | st.sampled_from([b"\r\n", b"\r\n\r\n", b"0\r\n\r\n", b"AMQP", b"\xce"])
chunk_sizes = st.lists(st.integers(1, 50), min_size=1, max_size=8)


def sized(data: bytes) -> bytes:
    return struct.pack(">i", len(data)) + data


def amqp(name: str, payload: bytes) -> list[Turn]:
    def method(value: pika.amqp_object.Method) -> bytes:
        return pika.frame.Method(1, value).marshal()

    properties = pika.spec.BasicProperties(timestamp=1, headers={"attempt": 2, "path": [name]})
    content = pika.frame.Header(1, len(payload), properties).marshal() + pika.frame.Heartbeat().marshal()
    content += b"".join(pika.frame.Body(1, payload[at : at + 16]).marshal() for at in range(0, len(payload), 16))
    return [
        (CLIENT, pika.frame.ProtocolHeader().marshal()),
        (CLIENT, method(pika.spec.Queue.Declare(queue=name, arguments={"x-queue-type": "quorum"}))),
        (CLIENT, method(pika.spec.Basic.Publish(routing_key=name)) + content),
        (SERVER, method(pika.spec.Basic.Deliver("consumer", 1, True, "", name)) + content),
        (CLIENT, method(pika.spec.Basic.Ack(1)) + method(pika.spec.Channel.Close(200, name, 0, 0))),
    ]


def resp(name: str, payload: bytes) -> list[Turn]:
    def array(*words: bytes) -> bytes:
        return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)

    return [
        (CLIENT, array(b"SET", name.encode(), payload) + array(b"HGETALL", name.encode()) + b"PING\r\n"),
        (SERVER, b"-OOM no room\r\n>1\r\n+push\r\n%1\r\n$-1\r\n" + array(payload) + b"+PONG\r\n"),
        (CLIENT, array(b"EXEC")),
        (SERVER, b"*-1\r\n"),
    ]


def nats(name: str, payload: bytes) -> list[Turn]:
    subject = name.encode()
    return [
        (SERVER, b'INFO {"headers":true}\r\n'),
        (CLIENT, b"SUB %s 1\r\nPUB $KV.b.%s inbox %d\r\n%s\r\n" % (subject, subject, len(payload), payload)),
        (SERVER, b"MSG inbox 1 2\r\n{}\r\nHMSG %s 1 $JS.ACK.1 2 %d\r\nhh%s\r\n" % (subject, len(payload) + 2, payload)),
        (CLIENT, b"PUB $JS.ACK.1 4\r\n+ACK\r\nUNSUB 1\r\n"),
    ]


def http_message(head: bytes, body: bytes) -> bytes:
    return b"%s\r\nContent-Length: %d\r\n\r\n%s" % (head, len(body), body)


def http(name: str, payload: bytes) -> list[Turn]:
    fields = json.dumps({"kvs": [{"key": base64.b64encode(payload).decode(), "version": name}]}).encode()
    reasons = json.dumps({"CancellationReasons": [{"Code": name}]}).encode()
    chunks = b"Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n1;x\r\n\n\r\n0\r\n" % (len(fields), fields)
    return [
        (CLIENT, http_message(b"POST / HTTP/1.1\r\nX-Amz-Target: DynamoDB.PutItem", payload)),
        (SERVER, b"HTTP/1.1 100 Continue\r\n\r\n" + http_message(b"HTTP/1.1 400 Bad Request", reasons)),
        (CLIENT, b"POST /v3/watch HTTP/1.1\r\n" + chunks + b"\r\n"),
        (SERVER, b"HTTP/1.1 200 OK\r\n" + chunks + b"Grpc-Trailer: 1\r\n\r\n"),
        (CLIENT, http_message(b"POST /v3/kv/range HTTP/1.1", fields)),
        (SERVER, http_message(b"HTTP/1.1 200 OK", fields)),
    ]


def cql(name: str, payload: bytes) -> list[Turn]:
    def frame(version: int, stream: int, opcode: int, body: bytes) -> bytes:
        return struct.pack(">BBHB", version, 0, stream, opcode) + sized(body)

    query = sized(name.encode()) + b"\0\1\0"
    execute = b"\0\2id\0\1\1\0\2" + sized(payload) + struct.pack(">i", -1)
    return [
        (CLIENT, frame(4, 0, 5, b"") + frame(4, 1, 7, query) + frame(4, 2, 10, execute)),
        (SERVER, frame(0x84, 2, 8, payload) + frame(0x84, 1, 0, payload)),
    ]


def kafka(name: str, payload: bytes) -> list[Turn]:
    def string(text: str) -> bytes:
        return struct.pack(">h", len(text.encode())) + text.encode()

    def request(api_key: int, version: int, correlation_id: int, body: bytes) -> bytes:
        return sized(struct.pack(">hhi", api_key, version, correlation_id) + string("lab") + body)

    return [
        (CLIENT, request(3, 1, 1, b"") + request(0, 7, 2, string(name) + b"\xff\xff" + payload)),
        (SERVER, sized(struct.pack(">i", 1)) + sized(struct.pack(">i", 2) + payload)),
        (CLIENT, request(0, 10, 3, b"\0\0\0\1" + payload)),
        (CLIENT, request(11, 5, 4, string(name) + struct.pack(">ii", 6_000, 300_000))),
    ]


def zookeeper(name: str, payload: bytes) -> list[Turn]:
    path = sized(f"/{name}".encode())
    return [
        (CLIENT, sized(bytes(44))),
        (SERVER, sized(bytes(36))),
        (
            CLIENT,
            sized(struct.pack(">ii", 1, 1) + path + sized(payload) + bytes(8)) + sized(struct.pack(">ii", -2, 11)),
        ),
        (SERVER, sized(struct.pack(">iqi", 1, 7, 0) + path) + sized(struct.pack(">iqiii", -1, -1, 0, 2, 3) + path)),
    ]


def typed(message_type: bytes, body: bytes = b"") -> bytes:
    return message_type + struct.pack(">i", len(body) + 4) + body


def postgres(name: str, payload: bytes) -> list[Turn]:
    statement = name.encode() + b"\0"
    bind = b"\0" + statement + struct.pack(">HHH", 1, 0, 1) + sized(payload) + struct.pack(">H", 0)
    return [
        (CLIENT, struct.pack(">ii", 8, 80877103)),
        (SERVER, b"N"),
        (CLIENT, typed(b"", struct.pack(">i", 3 << 16) + b"user\0lab\0\0")),
        (SERVER, typed(b"R", bytes(4)) + typed(b"Z", b"I")),
        (CLIENT, typed(b"P", statement + b"SELECT $1\0\0\0") + typed(b"B", bind) + typed(b"S", b"")),
        (SERVER, typed(b"C", b"SELECT 1\0") + typed(b"Z", b"I")),
        (CLIENT, typed(b"Q", b"COMMIT PREPARED 'x'\0")),
        (SERVER, typed(b"E", b"SERROR\0Mno such transaction\0\0") + typed(b"Z", b"I")),
    ]


def gearman(name: str, payload: bytes) -> list[Turn]:
    def packet(magic: bytes, number: int, *arguments: bytes) -> bytes:
        return magic + struct.pack(">i", number) + sized(b"\0".join(arguments))

    return [
        (CLIENT, packet(b"\0REQ", 7, name.encode(), b"", payload) + b"status\n"),
        (SERVER, packet(b"\0RES", 8, b"H:host:1") + packet(b"\0RES", 6) + b".\n"),
    ]


# Each protocol has a function that builds a valid conversation, and the kinds of event that this conversation contains.
CONVERSATIONS: dict[str, tuple[Callable[[str, bytes], list[Turn]], str]] = {
    "amqp": (amqp, "other publish deliver ack leave"),
    "redis": (resp, "command command command reply reply reply command reply"),
    "nats": (nats, "other other command reply deliver ack leave"),
    "http": (http, "command reply command command reply reply command reply"),
    "cassandra": (cql, "other command command reply reply"),
    "kafka": (kafka, "publish other publish other"),
    "zookeeper": (zookeeper, "other other command reply reply"),
    "postgresql": (postgres, "other command command reply"),
    "gearman": (gearman, ""),
}


@dataclasses.dataclass
class Decoded:
    """The events and captions of a conversation, and its ending: "complete", "waiting", "malformed" or "unreadable"."""

    events: list[WireEvent]
    captions: list[Caption]
    ending: str


def decode(scheme: str, turns: Sequence[Turn], sizes: Sequence[int] = (1_000_000,)) -> Decoded:
    """Feed a conversation to a new decoder in chunks of the given sizes, which repeat as needed."""
    dialect = DECODERS[scheme]("worker")
    transcript = Transcript()
    narrator = NARRATORS[scheme](transcript.shared)
    captions: list[Caption] = []
    waiting = {CLIENT: b"", SERVER: b""}
    events: list[WireEvent] = []
    next_sizes = itertools.cycle(sizes)
    for sent, data in turns:
        while data:
            chunk_size = next(next_sizes)
            waiting[sent] += data[:chunk_size]
            data = data[chunk_size:]
            while waiting[sent]:
                try:
                    size, new_events = dialect.split(waiting[sent], sent)
                except MalformedMessage:
                    return Decoded(events, captions, "malformed")
                except UnreadableMessage:
                    return Decoded(events, captions, "unreadable")
                # Every message must consume input, or the tap's loop would never end.
                assert 0 <= size <= len(waiting[sent])
                if not size:
                    assert not new_events
                    break
                message = waiting[sent][:size]
                is_shown = narrator.notice(message, sent)
                caption = transcript.add(narrator.describe, message, sent)()
                if is_shown or new_events:
                    shown = WireEvent("worker", "other", sent, "", caption=caption)
                    assert len(str(shown).splitlines()) == 1 and isinstance(shown.label, str)
                    captions.append(caption)
                waiting[sent] = waiting[sent][size:]
                for event in new_events:
                    assert str(event) and event.concerns([""]) and not event.concerns(["no such text"])
                    events.append(dataclasses.replace(event, at=0.0))
    return Decoded(events, captions, "waiting" if any(waiting.values()) else "complete")


def conversation(scheme: str, name: str = "jobs", payload: bytes = b"job 1") -> list[Turn]:
    build, _ = CONVERSATIONS[scheme]
    return build(name, payload)


@every_protocol
@seeded
@given(name=names, payload=payloads, sizes=chunk_sizes)
def test_any_chunking_of_a_valid_stream_gives_the_same_events(
    scheme: str, name: str, payload: bytes, sizes: list[int]
) -> None:
    turns = conversation(scheme, name, payload)
    whole = decode(scheme, turns)
    assert whole.ending == "complete"
    assert [event.kind for event in whole.events] == CONVERSATIONS[scheme][1].split()
    assert decode(scheme, turns, sizes) == whole


@every_protocol
def test_a_truncated_stream_waits_for_more_data(scheme: str) -> None:
    turns = conversation(scheme)
    all_events = decode(scheme, turns).events
    for index, (sent, data) in enumerate(turns):
        for length in range(len(data)):
            truncated = decode(scheme, [*turns[:index], (sent, data[:length])])
            assert truncated.ending != "malformed"
            assert truncated.events == all_events[: len(truncated.events)]


@every_protocol
def test_a_changed_byte_at_any_position_raises_only_malformed_message(scheme: str) -> None:
    turns = conversation(scheme)
    for index, (sent, data) in enumerate(turns):
        for at, byte in itertools.product(range(len(data)), b"\x00\x01\xff -*9"):
            damaged = data[:at] + bytes([byte]) + data[at + 1 :]
            decode(scheme, [*turns[:index], (sent, damaged), *turns[index + 1 :]])


@every_protocol
@seeded
@given(data=st.data(), name=names, payload=payloads, sizes=chunk_sizes)
def test_a_damaged_stream_gives_the_same_result_for_any_chunking(
    scheme: str, data: st.DataObject, name: str, payload: bytes, sizes: list[int]
) -> None:
    turns = conversation(scheme, name, payload)
    index = data.draw(st.integers(0, len(turns) - 1))
    sent, original = turns[index]
    at = data.draw(st.integers(0, len(original) - 1))
    removed = data.draw(st.integers(0, 4))
    turns[index] = (sent, original[:at] + data.draw(st.binary(max_size=4)) + original[at + removed :])
    assert decode(scheme, turns, sizes) == decode(scheme, turns)


@every_protocol
@seeded
@given(
    valid_turns=st.integers(0, 4),
    noise=st.lists(st.tuples(st.booleans(), payloads | payloads.map(sized)), max_size=8),
    sizes=chunk_sizes,
)
def test_random_bytes_raise_only_malformed_message(
    scheme: str, valid_turns: int, noise: list[Turn], sizes: list[int]
) -> None:
    turns = [*conversation(scheme)[:valid_turns], *noise]
    assert decode(scheme, turns, sizes) == decode(scheme, turns)


@pytest.mark.parametrize(
    ("scheme", "data"),
    [
        pytest.param("amqp", pika.frame.Method(1, pika.spec.Basic.Publish()).marshal() * 2, id="amqp-no-content"),
        pytest.param("redis", b"*1\r\n" * 5000, id="redis-deep-nesting"),
        pytest.param("redis", b"*1\r\n$1\r\nGET\r\n", id="redis-wrong-length"),
        pytest.param("nats", b"PUB a -13\r\n", id="nats-negative-length"),
        pytest.param("http", b"GET / HTTP/1.1\r\nContent-Length: -99\r\n\r\n", id="http-negative-length"),
        pytest.param("cassandra", b"\4\0\0\1\x0a" + sized(b"\0\2id"), id="cassandra-no-flags"),
        pytest.param("kafka", sized(b"\0\0\0\7") + bytes(20), id="kafka-short-header"),
        pytest.param("zookeeper", sized(bytes(44)) + sized(struct.pack(">iii", 1, 1, 99)), id="zookeeper-short-path"),
    ],
)
def test_an_invalid_message_is_reported_as_malformed(scheme: str, data: bytes) -> None:
    assert decode(scheme, [(CLIENT, data)]).ending == "malformed"


def test_an_http_reply_is_shown_with_its_status_first() -> None:
    request = http_message(b"POST / HTTP/1.1\r\nX-Amz-Target: DynamoDB.PutItem", b"{}")
    _, reply = decode("http", [(CLIENT, request), (SERVER, http_message(b"HTTP/1.1 200 OK", b"{}"))]).captions
    assert reply.text == "200 OK {}"


@pytest.mark.parametrize(
    ("opcode", "error_code", "shown"),
    [
        (3, 0, "exists /a"),
        (3, -101, "exists /a NONODE"),
        (1, -110, "create /a NODEEXISTS"),
        (2, -7, "delete /a error -7"),
    ],
)
def test_the_words_of_a_zookeeper_response_end_with_its_error(opcode: int, error_code: int, shown: str) -> None:
    handshake = [(CLIENT, sized(bytes(44))), (SERVER, sized(bytes(36)))]
    request = sized(struct.pack(">ii", 1, opcode) + sized(b"/a") + bytes(12))
    response = sized(struct.pack(">iqi", 1, 7, error_code))
    *_, reply = decode("zookeeper", [*handshake, (CLIENT, request), (SERVER, response)]).events
    assert " ".join(reply.words) == shown


@pytest.mark.parametrize("body", [b"not JSON", b'{"key": "not base64!"}', b'{"key": 7}', b"[" * 5000], ids=range(4))
def test_an_unexpected_http_body_is_decoded_unchanged_and_left_to_the_server(body: bytes) -> None:
    (request,) = decode("http", [(CLIENT, http_message(b"POST /v3/kv/put HTTP/1.1", body))]).events
    assert (request.name, request.bodies) == ("kv/put", (body,))


def replies(decoded: Decoded) -> list[str]:
    assert decoded.ending == "complete"
    return [" ".join(event.words) for event in decoded.events if event.kind == "reply"]


def test_resp_attributes_belong_to_the_value_that_follows_them() -> None:
    attributes = b"|1\r\n+ttl\r\n:9\r\n"
    responses = attributes + b"*1\r\n" + attributes + b":1\r\n-NO\r\n"
    decoded = decode("redis", [(CLIENT, b"MGET a\r\nGET b\r\n"), (SERVER, responses)], sizes=[1])
    assert replies(decoded) == ["MGET a", "GET b NO"]
    assert decoded.captions[2].text == "[1] (for MGET a)"


@pytest.mark.parametrize("kind", [b"*", b">"], ids=["RESP2", "RESP3"])
def test_the_first_confirmation_is_the_reply_to_a_subscription(kind: bytes) -> None:
    confirmations = b"".join(kind + b"3\r\n+subscribe\r\n+%c\r\n:1\r\n" % channel for channel in b"abc")
    turns = [(CLIENT, b"SUBSCRIBE a b\r\nSUBSCRIBE c\r\nGET k\r\n"), (SERVER, confirmations + b"-NO\r\n")]
    decoded = decode("redis", turns)
    assert replies(decoded) == ["SUBSCRIBE a b", "SUBSCRIBE c", "GET k NO"]
    assert decoded.captions[-1].text == "(error) NO (for GET k)"


def test_the_frames_of_two_amqp_channels_may_be_interleaved() -> None:
    frames = [
        *(pika.frame.Method(channel, pika.spec.Basic.Publish()) for channel in (1, 2)),
        *(pika.frame.Header(channel, 5, pika.spec.BasicProperties()) for channel in (1, 2)),
        *(pika.frame.Body(channel, b"job %d" % channel) for channel in (1, 2)),
    ]
    decoded = decode("amqp", [(CLIENT, b"".join(frame.marshal() for frame in frames))], sizes=[3])
    assert [event.bodies for event in decoded.events] == [(b"job 1",), (b"job 2",)]


@pytest.mark.parametrize("completed", [b"", typed(b"1") + typed(b"2")], ids=["Parse", "Execute"])
def test_an_error_in_a_postgresql_pipeline_names_the_statement_that_failed(completed: bytes) -> None:
    execution = typed(b"B", bytes(8)) + typed(b"E", bytes(5))
    pipeline = b"".join(typed(b"P", b"\0SELECT %d\0\0\0" % number) + execution for number in (1, 2, 3))
    error = typed(b"E", b"Mno\0\0") + typed(b"Z", b"I")
    turns = [
        *conversation("postgresql")[:4],
        (CLIENT, pipeline + typed(b"S") + typed(b"Q", b"SELECT 4\0")),
        (SERVER, typed(b"1") + typed(b"2") + typed(b"C", b"SELECT 1\0") + completed + error + error),
    ]
    assert replies(decode("postgresql", turns)) == ["SELECT 2 ERROR: no", "SELECT 4 ERROR: no"]


@pytest.mark.parametrize(
    ("scheme", "turns"),
    [
        pytest.param("cassandra", [(CLIENT, b"\4\1\0\1\7" + sized(b"lz4"))], id="compressed"),
        pytest.param("postgresql", [conversation("postgresql")[0], (SERVER, b"S")], id="encrypted"),
    ],
)
def test_a_valid_message_that_cannot_be_read_is_not_malformed(scheme: str, turns: list[Turn]) -> None:
    assert decode(scheme, turns).ending == "unreadable"
