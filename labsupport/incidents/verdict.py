"""Judge a learner's repair and diagnosis, and display the verdict."""

from __future__ import annotations

from collections.abc import Sequence

from labsupport.errors import ServiceError
from labsupport.incidents import cards
from labsupport.incidents.deployment import Deployment
from labsupport.incidents.faults import Trial, inject
from labsupport.incidents.invariants.base import Invariant, judge_after_faults, judge_recovery
from labsupport.incidents.invariants.election import OneLeader
from labsupport.incidents.invariants.pipeline import OneGroup
from labsupport.incidents.invariants.rpc import ShippedOnce
from labsupport.incidents.invariants.work_queue import NoJobAtRisk
from labsupport.incidents.watch import BUSY
from labsupport.node.verdict import Outcome
from labsupport.notebook.progress import record_activity
from labsupport.view.cards import Card
from labsupport.view.looks import BLUE, GREY, OLIVE, ORANGE

_INVARIANTS: dict[str, type[Invariant]] = {"02": ShippedOnce, "05": OneGroup, "09": OneLeader, "12": NoJobAtRisk}
_LOOK = {
    Outcome.PASS: (BLUE, "✓ Resolved"),
    Outcome.FAIL: (ORANGE, "✗ Not resolved"),
    Outcome.UNKNOWN: (OLIVE, "? Unknown"),
    Outcome.NOT_STARTED: (GREY, "○ No cause named yet"),
}
_MITIGATED = "△ Mitigated, but not resolved"
_SUMMARIES = {
    Outcome.PASS: "Your repair passed the tests below.",
    Outcome.FAIL: "The system is not repaired.",
    Outcome.UNKNOWN: "Your repair could not be judged.",
}
_MARKS = {Outcome.PASS: "✓", Outcome.FAIL: "✗", Outcome.UNKNOWN: "?"}


class Resolution(cards.Page):
    """The verdict on an incident. It is truthy if the incident is resolved.

    Attributes:
        outcome: The verdict as an `Outcome`.
        is_mitigated: Whether the system recovered, but then broke a requirement. The outcome is then a failure.
    """

    def __init__(self, outcome: Outcome, parts: Sequence[str | Card], *, is_mitigated: bool = False) -> None:
        accent, headline = _LOOK[outcome]
        super().__init__(_MITIGATED if is_mitigated else headline, parts, accent)
        self.outcome = outcome
        self.is_mitigated = is_mitigated

    def __bool__(self) -> bool:
        return self.outcome is Outcome.PASS


def judge(system: Deployment, named: str, *, account: Sequence[str | Card], remarks: Sequence[str]) -> Resolution:
    """Return the verdict on the repair and on the diagnosis, and record the attempt.

    Args:
        system: The running system.
        named: The cause that the learner named.
        account: The explanation that follows a pass.
        remarks: The remarks that follow a failed repair.
    """
    trials = _try_repair(system)
    repair = trials[-1].outcome
    is_mitigated = repair is Outcome.FAIL and len(trials) > 1
    is_diagnosed = named == system.scenario.cause.name
    outcome = Outcome.FAIL if repair is Outcome.PASS and not is_diagnosed else repair

    diagnosis = "Your diagnosis is right." if is_diagnosed else f'Your diagnosis is wrong: the cause is not "{named}".'
    summary = "Your repair cleared the alert, but broke a requirement." if is_mitigated else _SUMMARIES[repair]
    parts: list[str | Card] = [f"{diagnosis} {summary}"]
    parts += [f"{_MARKS[each.outcome]} {each.text}" for each in trials if each.text]
    if is_mitigated:
        parts.append(trials[-1].advice or "`outage.runbook()` lists the requirements.")
        parts += remarks
    elif repair is Outcome.FAIL:
        parts += [*remarks, cards.chart(system.traffic)]
    elif outcome is Outcome.FAIL:
        parts.append("To find the cause, read the logs from before your repair.")
    elif outcome is Outcome.PASS:
        parts += [cards.chart(system.traffic), *account]
    if outcome is not Outcome.UNKNOWN:
        record_activity(system.scenario.lesson, "incident", has_passed=outcome is Outcome.PASS)
    return Resolution(outcome, parts, is_mitigated=is_mitigated)


def _try_repair(system: Deployment) -> list[Trial]:
    """Return the results of the recovery, the invariant and each fault, up to the first that is not a pass."""
    trials = []
    try:
        print("Submitting new orders. Each step can take about a minute if orders wait.", flush=True)
        invariant = _INVARIANTS[system.scenario.lesson](system)
        trials += judge_recovery(invariant)
        for fault in system.scenario.faults:
            if trials[-1].outcome is not Outcome.PASS:
                break
            print(f"Injecting {fault.value}.", flush=True)
            trials.append(inject(system, fault))
        if trials[-1].outcome is Outcome.PASS:
            trials.append(judge_after_faults(invariant))
    except (OSError, ServiceError) as error:
        trials.append(Trial(Outcome.UNKNOWN, f"The system did not respond to the audit: {error}\n{BUSY}"))
    return trials
