"""Test the wiretap: how it decodes traffic, and how it holds, releases and drops messages.

Checks rely on the history that it records. The tests use a minimal server that replies to every command, and messages
in the format that real clients and servers send.
"""

from __future__ import annotations

import io
import socket
import struct
import threading

import pika.frame
import pika.spec
import pytest
from cassandra.protocol import BatchMessage, ExecuteMessage, ProtocolHandler
from cassandra.query import BatchType

from labsupport.observe.wiretap import ANSWER, JOINS, Wiretap
from labsupport.observe.wiretap.amqp import AmqpDecoder
from labsupport.observe.wiretap.cql import CqlDecoder
from labsupport.observe.wiretap.kafka import KafkaDecoder
from labsupport.observe.wiretap.narrators.narrator import UNDECODED
from labsupport.observe.wiretap.narrators.resp import RespNarrator
from labsupport.observe.wiretap.nats import NatsDecoder
from labsupport.observe.wiretap.resp import RespDecoder
from tests.support.waiting import until

WAIT_S = 10


class Store:
    """A server that records the bytes it receives and replies to each read with +OK."""

    def __init__(self) -> None:
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"redis://:secret@127.0.0.1:{self.listener.getsockname()[1]}/0"
        self.received = b""
        self.over = threading.Event()
        threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self) -> None:
        connection, _ = self.listener.accept()
        while data := connection.recv(65536):
            self.received += data
            connection.sendall(b"+OK\r\n")
        connection.close()
        self.over.set()


def command(*words: str) -> bytes:
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word.encode()) for word in words)


@pytest.fixture
def line():
    """Yield a wiretap, the server behind it, and a client that is connected through it."""
    store = Store()
    with Wiretap() as tap:
        url = tap.relay(store.url)
        assert url.startswith("redis://:secret@127.0.0.1:") and url.endswith("/0")
        with socket.create_connection(("127.0.0.1", int(url.rpartition(":")[2].split("/")[0])), WAIT_S) as client:
            yield tap, store, client
    store.listener.close()


def test_traffic_is_recorded_and_a_reply_is_paired_with_its_command(line):
    tap, _, client = line
    client.sendall(command("set", "k", "v"))
    assert client.recv(100) == b"+OK\r\n"
    assert [(event.kind, event.words) for event in tap.events] == [
        ("command", ("set", "k", "v")),
        ("reply", ("set", "k", "v")),
    ]
    assert [*map(str, tap.events)] == ["worker -> Redis: SET k v", "Redis -> worker: OK"]


def test_a_message_is_held_until_released_while_earlier_ones_arrive(line):
    tap, store, client = line
    stop = tap.stop_at(lambda event: event.name == "DEL")
    client.sendall(command("GET", "k") + command("DEL", "k"))
    until(lambda: stop.reached)
    until(lambda: store.received == command("GET", "k"))
    assert not tap.is_over("worker")
    stop.release()
    until(lambda: store.received == command("GET", "k") + command("DEL", "k"))


def test_a_cut_message_never_arrives_and_the_server_sees_a_clean_close(line):
    tap, store, client = line
    stop = tap.stop_at(lambda event: event.name == "DEL")
    client.sendall(command("GET", "k") + command("DEL", "k"))
    until(lambda: stop.reached)
    client.close()
    stop.cut()
    until(lambda: tap.is_over("worker"))
    assert store.over.wait(WAIT_S)
    assert store.received == command("GET", "k")


def test_the_tap_can_reply_to_a_command_without_forwarding_it(line):
    tap, store, client = line
    tap.answers = lambda event: b"-BUSY\r\n" if event.name == "DEL" else b""
    client.sendall(command("DEL", "k") + command("GET", "k"))
    assert client.recv(7) + client.recv(100) == b"-BUSY\r\n+OK\r\n"
    assert store.received == command("GET", "k")
    assert [event.words for event in tap.events if event.kind == "reply"] == [("DEL", "k", "BUSY"), ("GET", "k")]


def test_a_flood_ends_the_connection_before_it_fills_the_memory_of_the_check(line, monkeypatch):
    tap, store, client = line
    monkeypatch.setattr("labsupport.observe.wiretap.tap.MAX_RECEIVED_BYTES", 1000)
    client.sendall(command("SET", "k", "v" * 500))
    until(lambda: tap.events)
    assert not tap.is_full
    client.sendall(command("SET", "k", "v" * 500))
    assert store.over.wait(WAIT_S)
    assert tap.is_full and store.received == command("SET", "k", "v" * 500)


def test_a_malformed_message_ends_the_connection_and_is_explained_in_the_history(line):
    tap, store, client = line
    client.sendall(command("GET", "k") + b"*1\r\n$x\r\n" + command("DEL", "k"))
    assert store.over.wait(WAIT_S)
    assert store.received == command("GET", "k")
    assert client.makefile("rb").read() == b"+OK\r\n"
    notes = [str(event) for event in tap.events if event.kind == "note"]
    assert notes == ["check: closes the connection because worker sent the invalid length 'x'"]


def test_an_exception_in_a_stop_condition_is_raised_in_the_waiting_check(line):
    tap, _, client = line
    stop = tap.stop_at(lambda event: event.no_such_field)
    client.sendall(command("GET", "k"))

    def reached() -> bool:
        try:
            return stop.reached
        except AttributeError:
            return True

    until(reached)
    with pytest.raises(AttributeError):
        _ = stop.reached


def test_bytes_queued_after_a_held_message_can_be_inspected(line):
    tap, _, client = line
    stop = tap.stop_at(lambda event: event.name == "DEL")
    client.sendall(command("DEL", "k"))
    until(lambda: stop.reached)
    assert stop.behind == b""
    client.sendall(command("GET", "k"))
    until(lambda: stop.behind == command("GET", "k"))


def test_what_the_check_does_to_a_message_is_shown_but_is_no_event(line):
    tap, _, client = line
    tap.answers = lambda event: b"-BUSY\r\n" if event.name == "GET" else b""
    for name, action in (("SET", "release"), ("GET", "release"), ("DEL", "cut")):
        stop = tap.stop_at(lambda event: event.sent)
        client.sendall(command(name, "k"))
        until(lambda stop=stop: stop.reached)
        getattr(stop, action)()
        client.recv(100)
    assert [str(event) for event in tap.shown] == [
        "worker -> Redis: SET k",
        "check: holds back SET from worker",
        "check: releases SET from worker",
        "Redis -> worker: OK",
        "worker -> Redis: GET k",
        "check: holds back GET from worker",
        "check: releases GET from worker",
        "check: responds to GET from worker in place of the server, which never receives it",
        "Redis -> worker: (error) BUSY",
        "worker -> Redis: DEL k",
        "check: holds back DEL from worker",
        "check: drops DEL from worker, and cuts that connection",
    ]
    assert [event.kind for event in tap.events] == ["command", "reply", "command", "reply", "command"]


def test_the_checks_own_query_and_its_reply_are_marked(line):
    tap, _, client = line
    tap.is_own = lambda event: event.concerns(["scans"])
    for key in ("scans", "total"):
        client.sendall(command("GET", key))
        client.recv(100)
    assert [event.is_own for event in tap.shown] == [True, True, False, False]


def test_a_check_can_fold_a_request_together_with_its_reply(line):
    tap, _, client = line
    tap.is_routine = lambda event, request: {"GET": True, "PING": False}.get(request.name)
    for name in ("GET", "PING", "SET", "SELECT"):
        client.sendall(command(name, "1"))
        client.recv(100)
    assert [event.is_routine for event in tap.shown] == [True, True, False, False, False, False, True, True]


def test_a_caption_is_computed_only_when_it_is_read_and_its_failure_leaves_the_connection_open(line, monkeypatch):
    tap, _, client = line
    described = []

    def describe(self, message, sent):
        described.append(message)
        raise IndexError

    monkeypatch.setattr(RespNarrator, "describe", describe)
    client.sendall(command("GET", "k"))
    assert client.recv(100) == b"+OK\r\n" and not described
    assert [event.text for event in tap.shown] == [UNDECODED.text] * 2
    client.sendall(command("GET", "k"))
    assert client.recv(100) == b"+OK\r\n"


def test_the_words_of_a_redis_error_reply_are_its_command_and_the_error():
    protocol = RespDecoder("worker")
    protocol.split(command("SET", "k", "v"), True)
    _, [event] = protocol.split(b"-OOM no room\r\n", False)
    assert event.words == ("SET", "k", "v", "OOM no room")


@pytest.mark.parametrize(
    "reply", [b"$5\r\nhello\r\n", b"*2\r\n:1\r\n$-1\r\n", b"%1\r\n+a\r\n*1\r\n#t\r\n", b"$0\r\n\r\n", b"*0\r\n"]
)
def test_a_redis_reply_is_complete_only_after_its_last_byte(reply):
    protocol = RespDecoder("worker")
    protocol.split(command("GET", "k"), True)
    assert [protocol.split(reply[:size], False)[0] for size in range(len(reply))] == [0] * len(reply)
    assert protocol.split(reply + b"+next\r\n", False)[0] == len(reply)


def frames(method, body: bytes | None = None) -> bytes:
    data = pika.frame.Method(1, method).marshal()
    if body is not None:
        data += pika.frame.Header(1, len(body), pika.spec.BasicProperties()).marshal()
        data += b"".join(pika.frame.Body(1, body[at : at + 4]).marshal() for at in range(0, len(body), 4))
    return data


def test_an_amqp_delivery_and_its_body_frames_form_one_event():
    data = frames(pika.spec.Basic.Deliver("c", 1, False, "", "q"), b"first job")
    protocol = AmqpDecoder("worker")
    assert [protocol.split(data[:size], False)[0] for size in range(len(data))] == [0] * len(data)
    size, [event] = protocol.split(data, False)
    assert (size, event.kind, event.bodies) == (len(data), "deliver", (b"first job",))


def test_an_acknowledgement_names_the_messages_that_it_settles():
    protocol = AmqpDecoder("worker")
    for tag in range(1, 6):
        protocol.split(frames(pika.spec.Basic.Deliver("c", tag, False, "", "q"), b"job %d" % tag), False)

    def settled(method) -> tuple[bytes, ...]:
        return protocol.split(frames(method), True)[1][0].bodies

    assert settled(pika.spec.Basic.Ack(2)) == (b"job 2",)
    assert settled(pika.spec.Basic.Ack(2)) == ()
    assert settled(pika.spec.Basic.Nack(3, multiple=True)) == (b"job 1", b"job 3")
    assert settled(pika.spec.Basic.Ack(0, multiple=True)) == (b"job 4", b"job 5")


def test_amqp_nack_and_reject_are_a_retry_with_requeue_and_a_refusal_without():
    protocol = AmqpDecoder("worker")
    for tag in (1, 2):
        protocol.split(frames(pika.spec.Basic.Deliver("c", tag, False, "", "q"), b"job"), False)
    said = [
        pika.spec.Basic.Nack(1, requeue=True),
        pika.spec.Basic.Reject(2, requeue=False),
        pika.spec.Channel.CloseOk(),
    ]
    assert [protocol.split(frames(method), True)[1][0].kind for method in said] == ["retry", "refuse", "other"]


def test_a_nats_control_line_and_its_payload_form_one_event():
    protocol, data = NatsDecoder("worker"), b"HPUB orders.a inbox 2 5\r\nhhabc\r\n"
    assert [protocol.split(data[:size], True)[0] for size in range(len(data))] == [0] * len(data)
    size, [event] = protocol.split(data + b"PING\r\n", True)
    assert (size, event.kind, event.words, event.reply, event.bodies) == (
        len(data),
        "publish",
        ("orders.a",),
        "inbox",
        (b"abc",),
    )


def test_a_jetstream_acknowledgement_is_classified_and_linked_to_its_message():
    protocol, subject = NatsDecoder("worker"), "$JS.ACK.ORDERS.billing.1.1.1.0.0"
    protocol.split(f"MSG orders.a 1 {subject} 3\r\njob\r\n".encode(), False)
    for body, kind in ((b"+WPI", "other"), (b"-NAK", "retry"), (b"+TERM", "refuse"), (b"", "ack"), (b"+ACK", "ack")):
        _, [event] = protocol.split(f"PUB {subject} {len(body)}\r\n".encode() + body + b"\r\n", True)
        assert (event.kind, event.bodies) == (kind, (b"job",))


def test_a_nats_key_value_write_is_a_command_paired_with_its_reply():
    protocol = NatsDecoder("worker")
    _, [written] = protocol.split(b"PUB $KV.accounts.ann inbox.1 2\r\n{}\r\n", True)
    _, [reply] = protocol.split(b"MSG inbox.1 1 9\r\n{'seq':1}\r\n", False)
    assert (written.kind, reply.kind, reply.words) == ("command", "reply", ("$KV.accounts.ann",))


@pytest.mark.parametrize(
    ("version", "name", "acks", "words"),
    [
        (7, b"\xff\xff", b"\xff\xff", "acks=all"),
        (7, b"\0\4bank", b"\0\1", "acks=1 in a transaction"),
        (10, b"\0\0", b"\xff\xff", "acks=all"),
        (10, b"\0\5bank", b"\0\0", "acks=0 in a transaction"),
    ],
)
def test_a_kafka_produce_request_reports_its_acks_setting_and_transaction(version, name, acks, words):
    kafka = KafkaDecoder("worker")
    body = struct.pack(">hhih", 0, version, 7, 3) + b"lab" + name + acks + b"\0\0\0\1"
    message = struct.pack(">i", len(body)) + body
    assert kafka.split(message[:-1], True) == (0, [])
    size, (event,) = kafka.split(message + b"more", True)
    assert (size, event.kind, " ".join(event.words)) == (len(message), "publish", words)
    answer = struct.pack(">ii", 5, 7) + b"\0"
    assert [event.name for event in kafka.split(answer, False)[1]] == [ANSWER]
    assert kafka.split(answer, False) == (len(answer), [])  # No pending request matches this second response.


@pytest.mark.parametrize(
    ("api_key", "version", "fields"),
    [
        pytest.param(11, 5, b"\0\6ledger" + struct.pack(">i", 6_000), id="JoinGroup"),
        pytest.param(11, 9, b"\0\7ledger" + struct.pack(">i", 6_000), id="flexible JoinGroup"),
        pytest.param(68, 1, b"\0\7ledger\3me" + bytes(6), id="ConsumerGroupHeartbeat"),
    ],
)
def test_a_kafka_join_group_request_reports_the_max_poll_interval(api_key, version, fields):
    body = struct.pack(">hhih", api_key, version, 7, 3) + b"lab" + fields + struct.pack(">i", 300_000)
    size, (event,) = KafkaDecoder("worker").split(struct.pack(">i", len(body)) + body, True)
    assert (size, event.name, event.words) == (4 + len(body), JOINS, ("max.poll.interval.ms", "300000"))


def test_kafka_broker_addresses_are_rewritten_to_the_taps_address():
    kafka = KafkaDecoder("worker")
    kafka.server, kafka.tap = "127.0.0.1:9092", "127.0.0.1:1234"
    brokers = struct.pack(">ih", 1, 9) + b"127.0.0.1" + struct.pack(">i", 9092)
    assert kafka.rewrite(brokers) == struct.pack(">ih", 1, 9) + b"127.0.0.1" + struct.pack(">i", 1234)


def test_a_cql_prepared_statement_is_described_by_its_bound_values():
    body = io.BytesIO()
    ExecuteMessage(b"its number", [b"12A", None, b"ada"], consistency_level=1).send_body(body, 4)
    frame = struct.pack(">BBHBI", 4, 0, 7, ExecuteMessage.opcode, len(body.getvalue())) + body.getvalue()
    cassandra = CqlDecoder("worker")
    assert cassandra.split(frame[:-1], True) == (0, [])
    size, (asked,) = cassandra.split(frame, True)
    assert (size, asked.kind, asked.words) == (len(frame), "command", ("a prepared statement with 12A, , ada",))
    _, (answer,) = cassandra.split(struct.pack(">BBHBI", 0x84, 0, 7, 8, 0), False)
    assert (answer.kind, answer.words) == ("reply", asked.words)


def test_a_cql_batch_with_tracing_and_a_custom_payload_is_a_command():
    batch = BatchMessage(BatchType.LOGGED, [(False, "INSERT 1", []), (True, b"its number", [b"ada"])], 1)
    batch.tracing = True
    batch.update_custom_payload({"tenant": b"a"})
    frame = ProtocolHandler.encode_message(batch, 7, 4, compressor=None, allow_beta_protocol_version=False)
    _, (event,) = CqlDecoder("worker").split(frame, True)
    assert (event.kind, event.words) == ("command", ("INSERT 1; a prepared statement with ada",))
