"""The verdict's rules about time, tested with a fake clock and a scripted stand-in for the system."""

from types import SimpleNamespace

import pytest

from labsupport import Outcome
from labsupport.incidents import watch
from labsupport.incidents.traffic import Burst


class Script:
    """A system that completes one order every `order_s` seconds, and waits for a processor part of the time."""

    server = None
    stall_s = 4.0
    error = ""

    def __init__(self, order_s, starved_share=0.0, accept_s=0.0, poll_gap_s=0.0, objection=""):
        self.now = 0.0
        self.order_s, self.starved_share, self.accept_s, self.poll_gap_s = order_s, starved_share, accept_s, poll_gap_s
        self.objection = lambda: objection
        self.orders = ["old-1", "old-2"]

    def sleep(self, seconds):
        self.now += seconds + self.poll_gap_s

    def burst(self, size):
        new = [f"new-{number}" for number in range(size)]
        self.orders += new
        return Burst(size, new, self.accept_s)

    def waiting(self):
        return dict.fromkeys(self.orders[int(self.now / self.order_s) :], self.now)

    def dead_letters(self):
        return 0


NEVER = float("inf")


@pytest.mark.parametrize(
    ("script", "outcome"),
    [
        (dict(order_s=0.01), Outcome.PASS),
        (dict(order_s=3.5), Outcome.PASS),
        (dict(order_s=9, starved_share=0.7), Outcome.PASS),
        (dict(order_s=NEVER), Outcome.FAIL),
        (dict(order_s=NEVER, starved_share=0.3), Outcome.FAIL),
        (dict(order_s=0.01, objection="The queue does not drain."), Outcome.FAIL),
        (dict(order_s=NEVER, starved_share=0.9), Outcome.UNKNOWN),
        (dict(order_s=NEVER, poll_gap_s=5), Outcome.UNKNOWN),
        (dict(order_s=NEVER, accept_s=5), Outcome.UNKNOWN),
    ],
    ids=str,
)
def test_only_a_stall_with_enough_processor_time_fails(script, outcome, monkeypatch):
    assert watch.watch_recovery(deploy(Script(**script), monkeypatch)).outcome is outcome


@pytest.mark.parametrize(
    ("recovers_at", "is_logging", "dead_letter_at", "outcome"),
    [
        (25, False, NEVER, Outcome.FAIL),
        (25, True, NEVER, Outcome.PASS),
        (50, True, NEVER, Outcome.FAIL),
        (50, True, 25, Outcome.PASS),
        (NEVER, True, 25, Outcome.FAIL),
    ],
)
def test_retries_and_dead_letters_earn_more_time(recovers_at, is_logging, dead_letter_at, outcome, monkeypatch):
    script = Script(order_s=NEVER)
    script.waiting = lambda: dict.fromkeys(script.orders if script.now < recovers_at else [], script.now)
    script.dead_letters = lambda: int(script.now >= dead_letter_at)
    assert watch.watch_recovery(deploy(script, monkeypatch, is_logging)).outcome is outcome


@pytest.mark.parametrize(
    ("resumes_at", "starved_share", "outcome"),
    [(61, 0, Outcome.PASS), (70, 0, Outcome.FAIL), (NEVER, 0.9, Outcome.UNKNOWN)],
)
def test_a_failover_may_take_its_whole_limit(resumes_at, starved_share, outcome, monkeypatch):
    script = Script(order_s=NEVER, starved_share=starved_share)
    script.waiting = lambda: dict.fromkeys(script.orders if script.now < resumes_at else [], script.now)
    assert watch.watch(deploy(script, monkeypatch), 3, failover_s=60).outcome is outcome


def test_dead_lettering_every_order_fails(monkeypatch):
    script = Script(order_s=NEVER)
    script.dead_letters = lambda: int(script.now)
    assert watch.watch_recovery(deploy(script, monkeypatch)).outcome is Outcome.FAIL


def deploy(script, monkeypatch, is_logging=False):
    class CpuWait:
        def __init__(self, pid):
            self.read_s = lambda: script.now * script.starved_share

    monkeypatch.setattr(watch, "time", SimpleNamespace(monotonic=lambda: script.now, sleep=script.sleep))
    monkeypatch.setattr("labsupport.processes.stalls.time", watch.time)
    monkeypatch.setattr("labsupport.processes.platforms.CpuWait", CpuWait)
    monkeypatch.setattr(watch, "_silence_s", lambda system: 0 if is_logging else NEVER)
    return SimpleNamespace(scenario=script, traffic=script, pids=[], programs={})
