"""Turn the record of a test case into lines of text, for terminals, pytest and feedback pages."""

from __future__ import annotations

import collections
import dataclasses

from labsupport.node.case_record import CaseEvent, CaseRecord, EventKind, Place
from labsupport.observe.record.folding import shortened, without_series
from labsupport.observe.record.opening import ABORT

MAX_EVENTS = 60
MAX_PREVIOUS_LINES = 3
# The clients of these servers send a message only when a later line waits, so the lines before that one are shown too.
BUFFERED = ("NATS", "Kafka")
FAILURE = "  <-- the failure"
LATER_ROUTINE = "later ones are not shown"
START = "  <-- start reading here"


def as_lines(record: CaseRecord) -> tuple[str, ...]:
    """Return the events and the findings. Of the learner's lines, only those that sent a message are included."""
    if record.opening in record.setup:
        record = dataclasses.replace(record, events=record.setup + record.events)
    returns = collections.Counter(event.text for event in record.events if event.kind is EventKind.RETURN)
    # Each process gets one line about its handshakes and polls with each server.
    routine = [event for event in record.events if event.is_routine and event.hidden]
    first_routine = {(event.process, event.peer): event for event in reversed(routine)}

    def is_shown(event: CaseEvent) -> bool:
        if event.kind is EventKind.RETURN:  # A callback that returns nothing would follow every message.
            is_only_one = returns[event.text] == 1 and not event.text.endswith(" __init__()")
            return is_only_one or not event.text.startswith("returns None ")
        if event.text == ABORT and event.place:
            return "abort" not in event.place.code
        if event.kind is EventKind.FOLD:
            if event.hidden and all(" returns None from " in sentence for sentence in event.hidden):
                return False  # It would refer to lines that are not shown.
            return not event.is_routine or event in first_routine.values()
        return event.kind is not EventKind.LINE

    events = [event for event in record.events if is_shown(event) or event is record.opening]
    events = shortened(without_series(events, record.opening), record.opening, MAX_EVENTS)
    previous = _previous_lines(record)
    delayed = [event for event in events if event.kind is EventKind.SEND and event.peer in BUFFERED]
    filling = {line: None for event in delayed if not event.is_written_there for line in previous.get(event.during, [])}
    goes_on = {first_routine[event.process, event.peer] for event in routine if not is_shown(event)}
    mark = FAILURE if record.is_failure else START
    lines = []
    announced: dict[str, Place] = {}
    for event in sorted([*(line for line in filling if line not in events), *events], key=lambda event: event.at_s):
        place = event.place
        if place and event.kind in (EventKind.SEND, EventKind.EXCEPTION, EventKind.LINE):
            if event.kind is not EventKind.LINE and place.code and place != announced.get(event.process):
                lines.append(f"{event.process}, line {place.line}: {place.code}")
            announced[event.process] = place
        text = f"[{event.text}; {LATER_ROUTINE}]" if event in goes_on else str(event)
        first, *rest = text.split("\n")
        is_marked = record.is_named and event is record.opening
        lines += [first + mark * is_marked, *(f"    {line}" for line in rest)]
    return (*lines, *record.findings)


def _previous_lines(record: CaseRecord) -> dict[CaseEvent | None, list[CaseEvent]]:
    """Map each line to the last ones of its call that called something, back to one that flushed a buffer."""
    sending = {event.during for event in record.events if event.kind is EventKind.SEND and event.peer in BUFFERED}
    recent: dict[tuple[str, int], list[CaseEvent]] = {}
    previous: dict[CaseEvent | None, list[CaseEvent]] = {}
    for event in record.events:
        if event.kind is EventKind.LINE and (place := event.place):
            call = (event.process, place.call)
            previous[event] = [earlier for earlier in recent.get(call, []) if earlier.place != place]
            if event in sending:
                recent[call] = []
            elif "(" in place.code and not place.code.startswith(("def ", "async def ")):
                recent[call] = [*previous[event], event][-MAX_PREVIOUS_LINES:]
    return previous
