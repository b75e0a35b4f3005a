"""Decide whether an incident's system has recovered, by submitting new orders and watching the ledger.

The system has recovered when every order that was ever accepted is complete. A deleted or skipped order therefore
counts like one that is stuck. The watch continues for as long as orders are being completed, so speed does not matter.
It fails only after a stall, from which it deducts the time that the processes spent waiting for a processor.
"""

from __future__ import annotations

import os
import time
from collections.abc import Collection, Mapping
from typing import NamedTuple

from labsupport.errors import ServiceError
from labsupport.incidents.deployment import Deployment
from labsupport.incidents.traffic import Burst
from labsupport.node.verdict import Outcome
from labsupport.processes.stalls import StallMonitor

NEW_ORDERS = 10
POLL_INTERVAL_S = 0.2
MAX_STALL_FACTOR = 3  # The verdict is unknown if a stall lasts this many times its limit, mostly without a processor.
SLOW_SERVER_S = 2.0
TIMEOUT_S = 180.0
BUSY = "The machine may be too busy, so run the cell again."


class Observation(NamedTuple):
    """The outcome of a watch, and what it saw. The text never names a cause."""

    outcome: Outcome
    text: str


def watch(system: Deployment) -> Observation:
    """Submit new orders, and watch until they and the backlog are complete, or the system stalls."""
    scenario, traffic = system.scenario, system.traffic
    if down := _down(system):
        return Observation(Outcome.FAIL, down)
    nodes = [*system.nodes, *(scenario.server.nodes if scenario.server else ())]
    pids = [os.getpid(), *(pid for node in nodes if (pid := node.pid))]
    timer = StallMonitor(*pids)
    backlog = list(traffic.waiting())
    burst = traffic.burst(NEW_ORDERS)
    deadline = time.monotonic() + TIMEOUT_S
    progress = (0, "")
    while time.monotonic() < deadline:
        time.sleep(POLL_INTERVAL_S)
        timer.update()
        if down := _down(system):
            return Observation(Outcome.FAIL, down)
        new = burst.ids[:]
        is_submitted = len(new) == burst.size
        watched = {*backlog, *new}
        waiting = {order_id: age_s for order_id, age_s in traffic.waiting().items() if order_id in watched}
        objection = ""
        if is_submitted and not waiting:
            try:
                objection = scenario.objection([entry for entry in traffic.completions() if entry["id"] in new])
            except (OSError, ServiceError) as error:
                return Observation(Outcome.UNKNOWN, f"The server did not respond to the audit: {error}\n{BUSY}")
            if not objection:
                return Observation(Outcome.PASS, f"All {len(traffic.spans())} orders are complete, and none was lost.")
        if (len(watched) - len(waiting), objection) != progress:
            progress = (len(watched) - len(waiting), objection)
            timer.reset()
        if is_submitted and timer.usable_s >= scenario.stall_s:
            return _after_stall(objection or _describe(waiting, new, timer.elapsed_s), burst)
        if timer.elapsed_s >= MAX_STALL_FACTOR * scenario.stall_s:
            if traffic.error:
                return Observation(Outcome.UNKNOWN, f"The server is not accepting new orders: {traffic.error}")
            return Observation(Outcome.UNKNOWN, f"The system had too little processor time to be judged. {BUSY}")
    return Observation(Outcome.UNKNOWN, f"The system is still recovering after {TIMEOUT_S:g} s. Run the cell again.")


def _after_stall(text: str, burst: Burst) -> Observation:
    if burst.slowest_s > SLOW_SERVER_S:
        return Observation(Outcome.UNKNOWN, f"The server took {burst.slowest_s:.0f} s to accept an order. {BUSY}")
    return Observation(Outcome.FAIL, text)


def _down(system: Deployment) -> str:
    """Describe the programs and the servers that must be running and are not, or return ""."""
    server = system.scenario.server
    if server is not None:
        down = [index for index, node in enumerate(server.nodes) if node.state != "running"]
        if 2 * len(down) >= len(server.nodes):
            node = server.nodes[down[0]]
            return f"{node.name} is {node.state}. Start it with `outage.server.nodes[{down[0]}].restart()`."
    for name, program in system.programs.items():
        if program.state != "running":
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
            "permanently deleted, call `outage.stop()` and start the incident again."
        )
    return text
