"""Test `Peer`, the two-way RPC connection between a check and a learner's process."""

from __future__ import annotations

import contextlib
import socket
import threading

import pytest

from labsupport.observe.child.peer import Peer, RaisedThere

LIMIT_S = 60


@pytest.fixture
def pair():
    """Yield two peers that can call each other."""
    peers = [Peer(end) for end in socket.socketpair()]
    yield peers
    for peer in peers:
        peer.close()


def test_a_remote_function_returns_and_raises_like_a_local_one(pair):
    here, there = pair
    there.offer({"divide": lambda left, right: left / right})
    here.offer({"shout": str.upper})
    divide = here.function("divide")
    assert (divide(1, 2), there.function("shout")("ready")) == (0.5, "READY")
    with pytest.raises(ZeroDivisionError, match="division by zero"):
        divide(1, 0)


def test_a_custom_remote_exception_keeps_its_name_and_message(pair):
    class Late(Exception):
        pass

    def fail():
        raise Late("too late")

    pair[1].offer({"fail": fail})
    with pytest.raises(RaisedThere, match="Late: too late") as raised:
        pair[0].function("fail")()
    assert (raised.value.kind, raised.value.text) == ("Late", "too late")


def test_a_slow_call_does_not_block_other_calls(pair):
    here, there = pair
    go_on = threading.Event()
    there.offer({"slow": lambda: go_on.wait(LIMIT_S), "quick": lambda: "done"})
    slow = here.ask("slow")
    assert here.ask("quick").result(LIMIT_S) == "done" and not slow.done()
    go_on.set()
    assert slow.result(LIMIT_S) is True


def test_one_way_calls_run_in_the_order_they_were_sent(pair):
    here, there = pair
    heard, last = [], threading.Event()
    there.offer({"hear": heard.append, "end": last.set})
    for number in range(200):
        here.tell("hear", number)
    here.tell("end")
    assert last.wait(LIMIT_S) and heard == list(range(200))


def test_a_call_waits_until_the_peer_offers_its_functions(pair):
    here, there = pair
    asked = here.ask("name")
    there.offer({"name": lambda: "there"})
    assert asked.result(LIMIT_S) == "there"


def test_pending_and_later_calls_raise_eof_error_when_the_peer_closes(pair):
    here, there = pair
    go_on = threading.Event()
    there.offer({"wait": go_on.wait})
    waiting = here.ask("wait")
    there.close()
    for asked in (waiting, here.ask("wait")):
        assert isinstance(asked.exception(LIMIT_S), EOFError)
    assert here.over.wait(LIMIT_S)
    go_on.set()


@pytest.mark.parametrize(
    "said", [b"hello\n", b"[1]\n", b"[7, 1]\n", b'[null, "unknown", []]\n', b'"' + b"x" * 2_000_000], ids=len
)
def test_a_malformed_line_closes_the_connection(said):
    ours, theirs = socket.socketpair()
    peer = Peer(ours)
    peer.offer({})
    theirs.settimeout(LIMIT_S)
    with theirs:
        with contextlib.suppress(OSError):  # The peer may close the connection in the middle of the line.
            theirs.sendall(said)
        assert peer.over.wait(LIMIT_S)
