"""Choose the events that explain a fault: the job's messages before the crash and after the restart."""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence

from labsupport.node.case_record import MESSAGES, CaseEvent, CaseRecord, EventKind
from labsupport.node.text import masked, printable
from labsupport.observe.record.folding import shortened
from labsupport.observe.sweep.brokers import is_declaration
from labsupport.observe.sweep.plan import Plan
from labsupport.observe.sweep.steps import Step

MAX_EVENTS = 30
# A command has no recorder that would report these two events.
KILLED = "--- the program is killed ---"
RESTARTED = "--- the program is restarted ---"
HIDDEN_KINDS = (EventKind.LINE, EventKind.RETURN, EventKind.OUTPUT)


def excerpt_of(record: CaseRecord, plan: Plan, steps: Sequence[Step]) -> CaseRecord:
    """Return a short record of a run with these steps. If it must be cut, start-up and polls go first."""
    housekeeping = {masked(step.event.text) for step in steps if _is_housekeeping(step, plan)}
    work = {masked(step.event.text) for step in steps if step.pattern not in plan.background}
    kill = next((event for event in record.events if event.text == KILLED), record.opening)

    def is_shown(event: CaseEvent) -> bool:
        if event.kind in MESSAGES:
            return event.is_lost or not (event.is_routine or event.text in housekeeping)
        if event.raised:
            return event.raised.has_escaped
        return not event.is_routine and event.kind not in HIDDEN_KINDS

    events = []
    for event in record.events:
        if event is kill:
            events.append(event)
        elif is_shown(event):
            events.append(dataclasses.replace(event, is_relevant=event.text in work))
    return CaseRecord(record.title, tuple(shortened(events, kill, MAX_EVENTS)), kill, is_named=False, findings=())


def _is_housekeeping(step: Step, plan: Plan) -> bool:
    """Return whether a message is a declaration, or a broadcast that needs no job, such as a worker's heartbeat."""
    return is_declaration(step.event) or (step.event.kind in ("publish", "deliver") and step.pattern in plan.background)


def as_text(excerpt: CaseRecord) -> str:
    """Return an excerpt's title, and a line for each of its events."""
    lines = [f"  {event}{' (lost)' * event.is_lost}" for event in excerpt.events]
    return "\n".join(map(printable, [f"{excerpt.title}:", *lines]))
