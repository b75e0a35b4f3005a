"""Decide whether an incident's system has recovered, by submitting new orders and watching the ledger.

The system has recovered when every order that was ever accepted is complete. A deleted or skipped order therefore
counts like one that is stuck. The watch continues for as long as orders are being completed, so speed does not matter.
It fails only after a stall, from which it deducts the time that the processes spent waiting for a processor.
A stall may last longer while the programs keep logging, because a limited number of retries looks like an endless loop
until the limit is reached.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Collection, Mapping
from typing import NamedTuple

from labsupport.incidents.deployment import Deployment, Program
from labsupport.node.verdict import Outcome
from labsupport.processes.stalls import StallMonitor

NEW_ORDERS = 10
POLL_INTERVAL_S = 0.2
MAX_STALL_FACTOR = 3  # The verdict is unknown if a stall lasts this many times its limit, mostly without a processor.
SLOW_SERVER_S = 2.0
ACTIVE_STALL_S = 30.0  # The workers need up to 26 s to reach a quorum queue's default delivery limit of 20.
MAX_EXTENSIONS = 3  # New dead letters count as progress only this often, because they may be the orders themselves.
TIMEOUT_S = 240.0
BUSY = "The machine may be too busy, so run the cell again."


class Observation(NamedTuple):
    """The outcome of a watch, and what it saw.

    Attributes:
        text: A description, which never names a cause.
        is_working: Whether all the new orders were completed.
        waiting: The unfinished orders, if the watch failed after a stall.
        stalled_s: The length of that stall.
    """

    outcome: Outcome
    text: str
    is_working: bool = False
    waiting: tuple[str, ...] = ()
    stalled_s: float = 0.0


def watch_recovery(system: Deployment) -> Observation:
    """Watch the system handle its backlog and enough new orders to trigger the cause again, and audit its server."""
    return watch(system, NEW_ORDERS, is_recovery=True)


def watch(
    system: Deployment,
    new_orders: int,
    *,
    is_recovery: bool = False,
    failover_s: float = 0.0,
    retry_s: float = 0.0,
    paused: Program | None = None,
    until: Callable[[], bool] = lambda: False,
) -> Observation:
    """Submit new orders, and watch until they and the backlog are complete, or the system stalls.

    Args:
        system: The running system.
        new_orders: How many orders to submit.
        is_recovery: Whether to apply the scenario's `objection`, and to allow time for retries and dead-lettering.
        failover_s: How much longer than usual a stall may last while new orders are waiting.
        retry_s: How much longer it may last while only earlier orders are waiting.
        paused: A program that need not be running.
        until: A condition that passes the watch early, once the new orders have been submitted.
    """
    scenario, traffic = system.scenario, system.traffic
    if down := _down(system, paused):
        return Observation(Outcome.FAIL, down)
    dead_letters = scenario.dead_letters() if is_recovery else 0
    timer = StallMonitor(os.getpid(), *system.pids)
    backlog = list(traffic.waiting())
    burst = traffic.burst(new_orders)
    deadline = time.monotonic() + TIMEOUT_S
    progress = (0, "")
    extensions = MAX_EXTENSIONS if is_recovery else 0
    while time.monotonic() < deadline:
        time.sleep(POLL_INTERVAL_S)
        timer.update()
        if down := _down(system, paused):
            return Observation(Outcome.FAIL, down)
        new = burst.ids[:]
        is_submitted = len(new) == burst.size
        watched = {*backlog, *new}
        waiting = {order_id: age_s for order_id, age_s in traffic.waiting().items() if order_id in watched}
        is_working = is_submitted and waiting.keys().isdisjoint(new)
        objection = ""
        if is_submitted and (not waiting or until()):
            if is_recovery:
                objection = scenario.objection()
            if not objection:
                text = f"The system has recovered: it completed its backlog and {len(new)} new orders."
                return Observation(Outcome.PASS, text, is_working)
        if (len(watched) - len(waiting), objection) != progress:
            progress = (len(watched) - len(waiting), objection)
            timer.reset()
        is_active = is_recovery and _silence_s(system) < scenario.stall_s
        limit_s = scenario.stall_s + max(retry_s if is_working else failover_s, ACTIVE_STALL_S if is_active else 0.0)
        if is_submitted and timer.usable_s >= limit_s:
            if extensions and (count := scenario.dead_letters()) > dead_letters:
                dead_letters = count
                extensions -= 1
                timer.reset()
                continue
            if burst.slowest_s > SLOW_SERVER_S:
                text = f"The server took {burst.slowest_s:.0f} s to accept an order. {BUSY}"
                return Observation(Outcome.UNKNOWN, text)
            text = objection or _describe(waiting, new, timer.elapsed_s)
            if is_active:
                text += " The programs are still logging. If your repair only needs more time, run the cell again."
            return Observation(Outcome.FAIL, text, is_working, tuple(waiting), timer.elapsed_s)
        if timer.elapsed_s >= MAX_STALL_FACTOR * limit_s:
            if traffic.error:
                return Observation(Outcome.UNKNOWN, f"The server is not accepting new orders: {traffic.error}")
            return Observation(Outcome.UNKNOWN, f"The system had too little processor time to be judged. {BUSY}")
    return Observation(Outcome.UNKNOWN, f"The system is still recovering after {TIMEOUT_S:g} s. Run the cell again.")


def _silence_s(system: Deployment) -> float:
    """Return how long ago a program last wrote to its log. The learner may have deleted the logs."""
    logs = [program._log for program in system.programs.values()]
    return time.time() - max((log.stat().st_mtime for log in logs if log.exists()), default=0.0)


def _down(system: Deployment, paused: Program | None) -> str:
    """Describe the programs and the servers that must be running and are not, or return ""."""
    server = system.scenario.server
    if server is not None:
        down = [index for index, node in enumerate(server.nodes) if node.state != "running"]
        if 2 * len(down) >= len(server.nodes):
            node = server.nodes[down[0]]
            return f"{node.name} is {node.state}. Start it with `outage.server.nodes[{down[0]}].restart()`."
    for name, program in system.programs.items():
        if program.state != "running" and program is not paused:
            return f'{name} is {program.state}. Read `outage.logs("{name}")`, and call `outage.restart("{name}")`.'
    return ""


def _describe(waiting: Mapping[str, float], new: Collection[str], stalled_s: float) -> str:
    oldest, age_s = next(iter(waiting.items()))
    completed = sum(order_id not in waiting for order_id in new)
    text = (
        f"Orders still waiting: {len(waiting)}. None of them was completed in the last {stalled_s:.0f} s, and the "
        f"oldest, {oldest}, has waited {age_s:.0f} s. The system completed {completed} of {len(new)} new orders."
    )
    if completed == len(new):
        text += (
            " Find out whether a server or a program still holds the earlier orders. Only if they were skipped or "
            "permanently deleted, call `outage.start_over()`."
        )
    return text
