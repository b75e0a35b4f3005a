"""Judge a learner's repair and diagnosis, and display the verdict."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from labsupport.incidents import cards
from labsupport.incidents.deployment import Deployment
from labsupport.incidents.watch import watch
from labsupport.node.verdict import Outcome
from labsupport.notebook.progress import record_activity
from labsupport.view.cards import Card
from labsupport.view.looks import BLUE, GREY, OLIVE, ORANGE

_LOOK = {
    Outcome.PASS: (BLUE, "✓ Resolved"),
    Outcome.FAIL: (ORANGE, "✗ Not resolved"),
    Outcome.UNKNOWN: (OLIVE, "? Unknown"),
    Outcome.NOT_STARTED: (GREY, "○ No cause named yet"),
}


class Resolution(cards.Page):
    """The verdict on an incident. It is truthy if the incident is resolved.

    Attributes:
        outcome: The verdict as an `Outcome`.
    """

    def __init__(self, outcome: Outcome, parts: Sequence[str | Card]) -> None:
        accent, headline = _LOOK[outcome]
        super().__init__(headline, parts, accent)
        self.outcome = outcome

    def __bool__(self) -> bool:
        return self.outcome is Outcome.PASS


def judge(
    system: Deployment, named: str, *, account: Sequence[str | Card], remarks: Callable[[], Sequence[str]]
) -> Resolution:
    """Return the verdict on the system and on the cause that the learner named, and record the attempt."""
    scenario = system.scenario
    outcome, observed = watch(system)
    parts: list[str | Card] = [observed]
    if outcome is Outcome.FAIL:
        parts.append("The cause that you named is judged only once the system has recovered.")
        parts += [*remarks(), cards.chart(system.traffic)]
    elif outcome is Outcome.PASS and named != scenario.cause.name:
        outcome = Outcome.FAIL
        parts.append(f'The system has recovered, but "{named}" was not the cause.')
        parts.append("Read the logs from before your repair, with `outage.logs(lines=200)`.")
    elif outcome is Outcome.PASS:
        parts += [cards.chart(system.traffic), *account]
    if outcome is not Outcome.UNKNOWN:
        record_activity(scenario.lesson, "incident", has_passed=outcome is Outcome.PASS)
    return Resolution(outcome, parts)
