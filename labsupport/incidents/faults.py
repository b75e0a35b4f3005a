"""Inject a fault into a recovered system while it works on an order, and audit the orders again.

Each fault sets a trap in the backend, which holds the first program that reaches it with an unfinished order. The fault
therefore lands at the same step of the work on any machine, whatever the learner's code looks like. If a large order
caused the incident, a worker crashes or pauses during such an order, because a repair may treat it differently.
The other faults hit small orders, and a timeout passes if it fits the incident's largest order. Dead-lettering an order
after a temporary error passes with a remark, because the order is not lost.

However a fault ends, even by the stop button, no program stays held, paused or killed, and the orders that it left
unfinished are written off. A verdict therefore never spoils the next one.
"""

from __future__ import annotations

import contextlib
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

from labsupport.incidents.backend import ATTEMPTS, Step, Trap, entries
from labsupport.incidents.deployment import Deployment, Program
from labsupport.incidents.scenario import FAILOVER_S, TRIGGER_STEP, Fault
from labsupport.incidents.watch import BUSY, NEW_ORDERS, POLL_INTERVAL_S, Observation, watch
from labsupport.node.verdict import Outcome

PROBE_ORDERS = 3  # These reach every Kafka partition, and are too few to include a cause's trigger.
AUTO_COMMIT_S = 6.0  # This is longer than Kafka's default auto.commit.interval.ms.
CLOCK_TICKS_PER_S = (1, 10**3, 10**6, 10**9)
WRITTEN_OFF = "Orders lost to this fault do not count against your next attempt."


class Trial(NamedTuple):
    """The result of one step of a verdict, such as a fault.

    Attributes:
        text: What was done to which program and order, and what followed.
        advice: What to change, if the system failed.
    """

    outcome: Outcome
    text: str
    advice: str = ""


class _NotInjected(Exception):
    def __init__(self, outcome: Outcome, reason: str) -> None:
        self.trial = Trial(outcome, f"The next fault could not be injected. {reason}")


def inject(system: Deployment, fault: Fault) -> Trial:
    """Inject a fault into a system that has no backlog, and return whether the system kept its guarantee."""
    try:
        return _INJECTORS[fault](system)
    except _NotInjected as error:
        return error.trial
    finally:
        system.traffic.write_off()


def _crash(system: Deployment) -> Trial:
    with _trapped(system, "complete", system.scenario.large_order_items()) as (trap, program):
        _kill_and_restart(system, program)
    action = f"{program.name} was killed just before it completed {trap.order_id}, and was restarted."
    return _audit(system, action, _watch_failover(system))


def _client_crash(system: Deployment) -> Trial:
    client = system.programs[system.scenario.client]
    with _trapped(system, "complete") as (trap, _):
        _kill_and_restart(system, client)
    action = f"{client.name} was killed during its call for {trap.order_id}, and was restarted."
    advice = "Compare its requests before and after the restart. A new request needs an ID that was never used before."
    return _audit(system, action, _watch_failover(system), advice)


def _machine_failure(system: Deployment) -> Trial:
    with _trapped(system, "complete", system.scenario.large_order_items()) as (trap, program):
        # Slow work gives a background thread the time to commit the unfinished order.
        deadline = time.monotonic() + AUTO_COMMIT_S
        while time.monotonic() < deadline and trap.order_id in system.traffic.waiting():
            time.sleep(POLL_INTERVAL_S)
        with _paused(program):
            seen = _watch_failover(system, paused=program)
            # Killing a member whose session has not expired would block its group even after the learner's next repair.
            if seen.is_working:
                _kill_and_restart(system, program)
    action = f"{program.name} was stopped just before it completed {trap.order_id}, as if its machine had failed."
    return _audit(system, action, seen)


def _leader_pause(system: Deployment) -> Trial:
    with _trapped(system, "complete", system.scenario.large_order_items()) as (trap, leader), _paused(leader):
        seen = _watch_failover(system, paused=leader)
    action = f"The leader, {leader.name}, was paused just before it completed {trap.order_id}."
    if seen.outcome is Outcome.PASS:
        seen = watch(system, PROBE_ORDERS, failover_s=FAILOVER_S)
    if seen.outcome is not Outcome.PASS:
        return _audit(system, action, seen)
    if not trap.has_returned:
        return Trial(Outcome.UNKNOWN, f"{action} It has not run since it was resumed. {BUSY}")
    successor, *later = (entry for entry in system.traffic.completions() if entry["id"] == trap.order_id)
    action += f" {successor['by']} took over with token {successor['token']}."
    advice = "Each leader needs a higher fencing token than its predecessor, and the backend must reject lower ones."
    for entry in later:
        if entry["by"] == leader.name:
            harm = f"When the old leader resumed, the backend accepted its write with token {entry['token']}."
            return Trial(Outcome.FAIL, f"{action} {harm}", advice)
    if successor["token"] == trap.token:
        return Trial(Outcome.FAIL, f"{action} The old leader held the same token.", advice)
    # All programs share one clock here, so no fault can show the harm.
    if any(abs((successor["token"] or 0) // ticks - int(successor["at"])) < 3600 for ticks in CLOCK_TICKS_PER_S):
        harm = "That token is a timestamp, so the backend would accept an old leader whose clock is ahead."
        advice = "Derive the token from the leader key's revision. Note that the backend has stored the timestamp."
        return Trial(Outcome.FAIL, f"{action} {harm}", advice)
    return Trial(Outcome.PASS, f"{action} The backend rejected the old leader's late write.")


def _hung_call(system: Deployment) -> Trial:
    with _trapped(system, "prepare") as (trap, server):
        seen = watch(system, PROBE_ORDERS, failover_s=FAILOVER_S, retry_s=FAILOVER_S)
        if seen.outcome is Outcome.PASS and not trap.has_returned:
            # A quick retry can finish before the first call has noticed its cancellation.
            seen = watch(system, NEW_ORDERS, failover_s=FAILOVER_S)
        is_abandoned = trap.has_returned
    action = f"One call for {trap.order_id} hung in {server.name}."
    if seen.outcome is Outcome.PASS and not is_abandoned:
        return Trial(
            Outcome.FAIL,
            f"{action} A retry succeeded, but {server.name} kept working on the first call.",
            "Each such call occupies a thread. Stop the work once `context.is_active()` is false.",
        )
    attempts = [ids for order_id, ids in entries(system.traffic.state / ATTEMPTS) if order_id == trap.order_id]
    if seen.outcome is Outcome.PASS and attempts and set(attempts[0]).isdisjoint(attempts[-1]):
        harm = f"That call had the request ID {attempts[0][-1]}, but its retry had {attempts[-1][-1]}."
        return Trial(Outcome.FAIL, f"{action} {harm} After a lost response, the order would be shipped twice.")
    advice = f"Give every call a deadline of at most {FAILOVER_S:g} s, and retry a call that exceeds it."
    return _audit(system, action, seen, advice)


def _temporary_error(system: Deployment) -> Trial:
    dead_letters = system.scenario.dead_letters()
    with _trapped(system, "error") as (trap, program):
        action = f"The backend raised one `ConnectionError` when {program.name} tried to complete {trap.order_id}."
    seen = _watch_failover(system)
    if seen.outcome is Outcome.FAIL and seen.waiting == (trap.order_id,):
        if system.scenario.dead_letters() > dead_letters:
            result = "The order was dead-lettered, so it is not lost, but a retry would have completed it."
            return Trial(Outcome.PASS, f"{action} {result}")
        seen = watch(system, PROBE_ORDERS, retry_s=FAILOVER_S)
    advice = "Retry after a temporary error, and give up only on a message that can never be processed."
    return _audit(system, action, seen, advice)


_INJECTORS: dict[Fault, Callable[[Deployment], Trial]] = {
    Fault.CRASH: _crash,
    Fault.CLIENT_CRASH: _client_crash,
    Fault.MACHINE_FAILURE: _machine_failure,
    Fault.LEADER_PAUSE: _leader_pause,
    Fault.HUNG_CALL: _hung_call,
    Fault.TEMPORARY_ERROR: _temporary_error,
}


@contextlib.contextmanager
def _trapped(system: Deployment, step: Step, min_items: int = 0) -> Iterator[tuple[Trap, Program]]:
    """Submit orders until a program reaches `step` with one of them, and hold it there during the block."""
    trap = Trap(system.traffic.state, step)
    try:
        trap.set(min_items)
        new_orders = TRIGGER_STEP + 1 if min_items else PROBE_ORDERS
        seen = watch(system, new_orders, failover_s=FAILOVER_S, until=trap.has_caught)
        # The error is raised at once, so a program may already have exited because of it.
        if seen.outcome is not Outcome.PASS and not (step == "error" and trap.has_caught()):
            raise _NotInjected(seen.outcome, seen.text)
        if not trap.has_caught():
            raise _NotInjected(Outcome.FAIL, "Every order must go through `backend.prepare` and `backend.complete`.")
        if trap.program not in system.programs:
            reason = f"A process that the incident did not start took {trap.order_id}. Stop it, and run the cell again."
            raise _NotInjected(Outcome.UNKNOWN, reason)
        yield trap, system.programs[trap.program]
    finally:
        trap.release()


@contextlib.contextmanager
def _paused(program: Program) -> Iterator[None]:
    try:
        program.pause()
        yield
    finally:
        if program.state != "stopped":
            program.resume()


def _kill_and_restart(system: Deployment, program: Program) -> None:
    try:
        program.kill()
    finally:
        system.restart_programs([program])


def _watch_failover(system: Deployment, paused: Program | None = None) -> Observation:
    return watch(system, PROBE_ORDERS, failover_s=FAILOVER_S, paused=paused)


def _audit(system: Deployment, action: str, seen: Observation, advice: str = "") -> Trial:
    """Describe what followed a fault. Without `advice`, a failure gets the scenario's advice."""
    if seen.outcome is Outcome.PASS:
        return Trial(Outcome.PASS, f"{action} Every order was completed.")
    if not seen.waiting:
        return Trial(seen.outcome, f"{action} {seen.text}")
    orders = ", ".join(seen.waiting)
    if seen.is_working:
        harm = f"Later orders were completed, but the system lost {orders}."
        return Trial(Outcome.FAIL, f"{action} {harm}", f"{advice or system.scenario.loss_advice} {WRITTEN_OFF}")
    harm = f"Work did not resume: {orders} still waited after {seen.stalled_s:.0f} s."
    return Trial(Outcome.FAIL, f"{action} {harm}", f"{advice or system.scenario.stall_advice} {WRITTEN_OFF}")
