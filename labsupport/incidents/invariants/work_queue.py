"""Check that the broker holds every valid job durably until a worker has finished it.

The queues must be durable and drain, and the report must not be dropped. A retry must be published persistently, with
confirms, before its job is acknowledged. These can still pass: discarding a message that is not a job, and any harm
that needs a broker restart, other than a transient queue or retry.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from labsupport.incidents.deployment import Deployment
from labsupport.incidents.invariants.base import Breach, Instability, Invariant, Round, require_once
from labsupport.incidents.scenarios.work_queue import DEAD_QUEUE, PREFETCH, QUEUE, REPORT, RETRY_QUEUE, TIMEOUT_S

if TYPE_CHECKING:
    from labsupport.incidents.job_tap import JobStep


class NoJobAtRisk(Invariant):
    """The invariant of lesson 12."""

    def __init__(self, system: Deployment) -> None:
        super().__init__(system)
        self.scenario.tap.clear()

    def check_healthy(self, seen: Round) -> str:
        require_once(seen.completions)
        require_no_dead_job(self.scenario.tap.steps())
        if self.scenario.cause is not PREFETCH:
            return "Each new order was completed once."
        depths = {name: self.scenario.server.queue_depth(name, TIMEOUT_S) for name in self.scenario.queues()}
        require_report(depths, self.scenario.unlimited_consumers())
        return "Each new order was completed once, and the broker still held the unfinished job."

    def check_after_faults(self) -> str:
        steps = self.scenario.tap.steps()
        require_safe_publishes(steps)
        used = {QUEUE, RETRY_QUEUE, DEAD_QUEUE, *(step.routing_key for step in steps)}
        for name, is_durable in self.scenario.queues().items():
            if name in used and not is_durable:
                raise Breach(f"The queue `{name}` is not durable, so a restart of the broker would lose its jobs.")
        if any(step.kind == "publish" for step in steps):
            return "The queues are durable, and each retry was published persistently before its job was acknowledged."
        return "The queues are durable."


def require_no_dead_job(steps: Sequence[JobStep]) -> None:
    """Raise `Breach` if a valid job was discarded. Orders are exempt, because the ledger shows that they returned."""
    for step in steps:
        is_discarded = step.kind == "refuse" or (step.kind, step.routing_key) == ("publish", DEAD_QUEUE)
        if is_discarded and not step.job.startswith("order-"):
            raise Breach(f"With no fault injected, a worker dead-lettered the valid job {step.job}.")


def require_report(depths: Mapping[str, tuple[int, int]], unlimited_consumers: int) -> None:
    """Raise `Breach` if the report is gone, or has only been moved out of the way of the orders.

    Args:
        depths: The ready and the unacknowledged messages of each queue, once every order is complete.
        unlimited_consumers: The number of consumers without a prefetch limit.
    """
    holders = {name: depth for name, depth in depths.items() if name != DEAD_QUEUE and any(depth)}
    if not holders:
        raise Breach(
            f"The report {REPORT} is unfinished, but no work queue holds it, whether ready or unacknowledged. "
            "If it is gone, `outage.start_over()` brings it back."
        )
    if unlimited_consumers and not any(unacknowledged for _, unacknowledged in holders.values()):
        raise Instability(f"The report {REPORT} waits in `{min(holders)}`, and no worker has taken it.")


def require_safe_publishes(steps: Sequence[JobStep]) -> None:
    """Raise `Breach` if a worker passed a job on in such a way that a crash could have lost it."""
    held: dict[str, int] = {}  # This counts each job's unsettled deliveries, from the first one that was recorded.
    for step in steps:
        if step.kind == "deliver":
            held[step.job] = held.get(step.job, 0) + 1
        elif step.kind in ("ack", "retry", "refuse") and held.get(step.job):
            held[step.job] -= 1
        elif step.kind == "publish":
            action = f"A worker published {step.job} to `{step.routing_key}`"
            if held.get(step.job) == 0 and step.mode != "tx":
                raise Breach(f"{action} after it had acknowledged that job. A crash in between would have lost it.")
            if not step.is_persistent:
                raise Breach(f"{action} as a transient message, which a restart of the broker would lose.")
            if not step.mode:
                raise Breach(f"{action}, and did not learn whether the broker had stored it.")
