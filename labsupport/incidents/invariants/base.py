"""Observe a lesson's invariant while the system recovers, and judge it.

Completed orders prove little, because fencing and an idempotent backend hide a second leader or duplicate work. So the
system is sampled during the recovery, which costs the learner no time. A recovery can be turbulent even after a right
repair, and a stall can end a lease or a session. A breach that either could explain must therefore recur in a second
round of orders, on a machine that is not busy.
"""

from __future__ import annotations

import contextlib
import os
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from labsupport.incidents.deployment import Deployment
from labsupport.incidents.faults import Trial
from labsupport.incidents.scenario import SETTLE_S
from labsupport.incidents.watch import BUSY, MAX_STALL_FACTOR, POLL_INTERVAL_S, watch_recovery
from labsupport.node.verdict import Outcome
from labsupport.processes.stalls import StallMonitor

HARMLESS_STALL_S = 1.0  # This is half of the shortest lease and session that an incident starts with.
MIN_USABLE_SHARE = 0.7
JOIN_TIMEOUT_S = 2.0

Completions = Sequence[Mapping[str, Any]]


class Breach(Exception):
    """Raised if a requirement does not hold. The message reports the observation, and no cause or remedy."""


class Instability(Breach):
    """Raised for a breach that the recovery itself or a busy machine could have caused."""


class Round:
    """The observations during one round of orders without a fault.

    Attributes:
        samples: The results of `Invariant.sample`, which keep arriving while the round is judged.
        completions: The ledger's entries for the round's orders.
        is_disturbed: Whether the machine or the server stalled.
    """

    def __init__(self) -> None:
        self.samples: list[Any] = []
        self.completions: Completions = ()
        self.is_disturbed = False


class Invariant:
    """The observer of one verdict. Its checks raise `Breach`, or return a description of what they saw."""

    def __init__(self, system: Deployment) -> None:
        self.system = system
        self.scenario: Any = system.scenario

    def sample(self) -> object:
        """Return the server's present state, or raise `OSError`. A background thread calls this."""
        return None

    def check_healthy(self, seen: Round) -> str:
        """Check the system after it has completed a round of orders."""
        raise NotImplementedError

    def check_after_faults(self) -> str:
        """Check the system after it has survived the lesson's faults."""
        return ""

    def settle(self, problem: Callable[[], str]) -> None:
        """Wait until `problem` returns "", or raise its text once the system has had `SETTLE_S` in which to run."""
        timer = StallMonitor(os.getpid(), *self.system.pids)
        while text := problem():
            if timer.usable_s > SETTLE_S + self.scenario.stall_s:
                raise Breach(f"After {timer.elapsed_s:.0f} s, {text}")
            if timer.elapsed_s > MAX_STALL_FACTOR * SETTLE_S:
                raise TimeoutError("it had too little processor time")
            time.sleep(POLL_INTERVAL_S)
            timer.update()


def judge_recovery(invariant: Invariant, *, is_repeat: bool = False) -> list[Trial]:
    """Return the result of the recovery and, if that passes, of the invariant while nothing fails."""
    system = invariant.system
    try:
        with _sampled(invariant) as seen:
            recovery = watch_recovery(system)
            recovered = Trial(recovery.outcome, recovery.text)
            if recovery.outcome is not Outcome.PASS:
                return [recovered]
            burst = system.traffic.latest_burst
            seen.completions = [entry for entry in system.traffic.completions() if entry["id"] in burst.ids]
            if burst.slowest_s > HARMLESS_STALL_S:
                seen.is_disturbed = True
            print("Checking the runbook's requirements.", flush=True)
            return [recovered, Trial(Outcome.PASS, invariant.check_healthy(seen))]
    except Instability as breach:
        if not is_repeat:
            print("The system has not settled. Submitting more orders.", flush=True)
            return judge_recovery(invariant, is_repeat=True)
        if seen.is_disturbed:
            return [recovered, Trial(Outcome.UNKNOWN, f"{breach} {BUSY}")]
        return [recovered, Trial(Outcome.FAIL, str(breach))]
    except Breach as breach:
        return [recovered, Trial(Outcome.FAIL, str(breach))]


def judge_after_faults(invariant: Invariant) -> Trial:
    """Return the result of the invariant's last check."""
    try:
        return Trial(Outcome.PASS, invariant.check_after_faults())
    except Breach as breach:
        return Trial(Outcome.FAIL, str(breach))


def require_once(completions: Completions) -> None:
    """Raise `Instability` if an order was completed more than once."""
    for entry in completions:
        programs = [other["by"] for other in completions if other["id"] == entry["id"]]
        if len(programs) > 1:
            names = " and ".join(sorted(set(programs)))
            raise Instability(f"With no fault injected, {entry['id']} was completed {len(programs)} times, by {names}.")


@contextlib.contextmanager
def _sampled(invariant: Invariant) -> Iterator[Round]:
    seen = Round()
    stalls = StallMonitor(os.getpid(), *invariant.system.pids)
    stopping = threading.Event()

    def sample() -> None:
        while not stopping.wait(POLL_INTERVAL_S):
            try:
                seen.samples.append(invariant.sample())
            except OSError:
                seen.is_disturbed = True
            stalls.update()  # A slow response delays this update, so it counts as a stall too.

    thread = threading.Thread(target=sample, name="incident samples", daemon=True)
    thread.start()
    try:
        yield seen
    finally:
        stopping.set()
        thread.join(JOIN_TIMEOUT_S)
        stalls.update()
        if stalls.longest_s() > HARMLESS_STALL_S or stalls.usable_s < MIN_USABLE_SHARE * stalls.elapsed_s:
            seen.is_disturbed = True
