"""After `Child.sync`, a check has seen all that its child has sent, and the child's monitor has seen its stalls."""

import os
import random
import signal
import socket
import time
from urllib.parse import urlsplit

import pytest

from labsupport.checks.run import Decided
from labsupport.node.verdict import Outcome
from labsupport.observe.child import Child
from labsupport.observe.child.peer import Peer
from labsupport.observe.wiretap import Wiretap
from labsupport.processes import platforms, stalls
from tests.observe.test_clock import play
from tests.support.waiting import until

IDLE = "def answer(): ..."
SOURCES = {"report": (Child, "_handle_report"), "call": (Peer, "_dispatch"), "message": (Wiretap, "_record")}


def send(given, tell, check, port, plan):
    """Send on each source of `plan` in turn, and then stop, which the test can observe apart from those sources."""
    connections = []
    check.function("ready")()
    for source, reconnects in plan:
        if source == "report":
            tell("report")
        elif source == "call":
            check.tell("call")
        else:
            if reconnects or not connections:
                connections.append(socket.create_connection(("127.0.0.1", port)))
                connections[-1].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            connections[-1].sendall(b"PUB orders 1\r\nx\r\n")
    os.kill(os.getpid(), signal.SIGSTOP)


def seen_after_sync(stage, plan):
    server = stage.keep_open(socket.create_server(("127.0.0.1", 0)))
    url = stage.wire.relay(f"nats://127.0.0.1:{server.getsockname()[1]}", "sender")
    child, peer = stage.launch_peer("sender", send, port=urlsplit(url).port, plan=plan)
    calls = []
    peer.offer({"ready": list, "call": lambda: calls.append("call")})
    until(lambda: child.is_stopped, "the sender to finish")
    child.sync()
    return calls + ["message"] * len(stage.said(child, "publish")) + ["report"] * len(child.heard("report"))


@pytest.mark.parametrize("slow", SOURCES)
def test_nothing_is_on_its_way_after_the_barrier(monkeypatch, slow):
    chance = random.Random(slow)
    handle = getattr(*SOURCES[slow])
    monkeypatch.setattr(*SOURCES[slow], lambda *given: time.sleep(chance.uniform(0, 0.05)) or handle(*given))
    plan = [(chance.choice(list(SOURCES)), chance.random() < 0.3) for _ in range(60)]

    def case(stage, child, call):
        assert seen_after_sync(stage, plan) == sorted(source for source, _ in plan)

    play(IDLE, case)


def test_the_barrier_does_not_wait_for_messages_behind_a_held_one():
    def case(stage, child, call):
        stage.wire.stop_at(lambda event: event.kind == "publish")
        assert seen_after_sync(stage, [("message", False)] * 3) == ["message"]

    play(IDLE, case)


def test_a_wait_continues_while_the_work_progresses(monkeypatch):
    def case(stage, child, call):
        monkeypatch.setattr("labsupport.checks.stage.PATIENCE_S", 0.05)
        monkeypatch.setattr("labsupport.checks.stage.GRACE_PERIOD_S", 0)
        began = child.usable_s
        assert stage.happens(lambda: child.usable_s > began + 1, progress=time.monotonic)
        assert not stage.happens(lambda: child.usable_s > began + 30, progress=lambda: 7)

    play(IDLE, case)


@pytest.mark.parametrize(("limit_s", "outcome"), [(0.3, Outcome.UNKNOWN), (600, Outcome.FAIL)])
def test_only_a_stall_beyond_the_limit_excuses_a_failure(limit_s, outcome):
    def case(stage, child, call):
        call("answer")
        with pytest.raises(Decided) as decided, stage.excusing_stalls(limit_s):
            began = time.monotonic()
            os.kill(child.pid, signal.SIGSTOP)
            until(lambda: child.longest_stall_s(since=began) > 0.3, "the monitor to notice the stall")
            stage.must(False, misconception="", sentence="the session has expired")
        assert decided.value.outcome is outcome

    play(IDLE, case)


@pytest.mark.parametrize(
    ("samples", "longest_s"),
    [
        pytest.param([(0.1, 0.05)] * 30, 0, id="slow but running"),
        pytest.param([(0.1, 0)] * 30 + [(0.1, 2)], 2, id="a wait that is reported at its end"),
        pytest.param([(0.1, 0.095)] * 30, 3, id="an estimated wait"),
        pytest.param([(2, 0), (0.1, 0), (3, 0)], 3, id="two stalls of the observer"),
    ],
)
def test_the_longest_stall_follows_from_the_gaps_and_the_waits_for_a_processor(monkeypatch, samples, longest_s):
    past = []
    monkeypatch.setattr(stalls, "time", type("Time", (), {"monotonic": lambda: sum(gap for gap, _ in past)}))
    monkeypatch.setattr(platforms.CpuWait, "read_s", lambda _: sum(wait for _, wait in past))
    monitor = stalls.StallMonitor(os.getpid())
    for sample in samples:
        past.append(sample)
        monitor.update()
    assert monitor.longest_s() == pytest.approx(longest_s)
    assert monitor.longest_s(since=100) == 0


def test_the_time_after_a_process_has_ended_is_no_stall(monkeypatch):
    monkeypatch.setattr(stalls, "time", type("Time", (), {"monotonic": iter([0, 8]).__next__}))
    monitor = stalls.StallMonitor()
    monitor.update(has_ended=True)
    assert monitor.longest_s() == 0
