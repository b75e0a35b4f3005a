"""Merge the wiretap's messages and the child processes' activity into the record of one test case."""

from __future__ import annotations

import bisect
import dataclasses
import itertools
import math
import re
from collections.abc import Iterator, Sequence

from labsupport.node.case_record import ACTIONS, MESSAGES, CaseEvent, CaseRecord, EventKind, Nature
from labsupport.node.text import masked
from labsupport.observe.child import Child
from labsupport.observe.record import folding
from labsupport.observe.record.activity import Activity, Write
from labsupport.observe.record.calls import calls_of
from labsupport.observe.record.scene import Scene
from labsupport.observe.wiretap import WireEvent

MAX_EVENTS = 2_000
MAX_EARLIER_MISTAKES = 2
# The clients of these servers write in the calling thread. A write from elsewhere is a framework's, such as Celery's.
SENT_BY_CALLER = ("RabbitMQ",)


def assemble(scene: Scene, children: Sequence[Child], findings: Sequence[str], got: str) -> CaseRecord | None:
    """Return the record of the scene's last test case, or None if nothing has happened.

    A case in which the learner's code does nothing only examines what it did before. Its record therefore begins with
    the latest case in which the code was active. It also goes back to the event that the verdict names.

    Args:
        findings, got: The check's own evidence, and what the verdict says that the code did.
    """
    cases = scene.cases or [("", -math.inf)]
    activities: dict[Child, Activity] = {}
    for _, began_at in reversed(cases):
        for child in children:
            if child.tape and child not in activities and not child.tape.has_ended_before(began_at):
                activities[child] = Activity(child.name, child.tape)
        in_order = [activities[child] for child in children if child in activities]
        calls = [call for child in activities for call in calls_of(child)]
        messages = list(_messages(scene, in_order, calls, began_at))
        own = [event for activity in in_order for event in activity.events if began_at <= event.at_s <= scene.ended_at]
        events = sorted([*own, *(event for _, event in messages)], key=lambda event: event.at_s)
        is_active = any(event.kind not in (*ACTIONS, EventKind.FOLD) and not event.is_routine for event in events)
        if is_active and (scene.proof is None or scene.proof.at >= began_at):
            break
    if not events:
        return None
    proof = next((event for message, event in messages if scene.proof and message.at == scene.proof.at), None)
    opening, is_named = _opening(events, proof, got, scene.expects_exceptions)
    start = events[0].at_s
    if not scene.expects_exceptions:
        events = [*_earlier_mistakes(in_order, began_at), *events]
    for event in events:
        event.at_s = max(0.0, event.at_s - start)
    events = folding.shortened(folding.folded(events, opening), opening, MAX_EVENTS)
    return CaseRecord(cases[-1][0], tuple(events), opening, is_named, tuple(map(masked, findings)))


def _earlier_mistakes(activities: Sequence[Activity], began_at: float) -> list[CaseEvent]:
    """Return the last exceptions of earlier test cases that may have left a running process unable to do its work."""
    mistakes = {
        event.text: dataclasses.replace(event, text=f"{event.text} (in an earlier test case)", during=None)
        for activity in activities
        for event in activity.events
        if event.at_s < began_at and event.is_escape(Nature.MISTAKE)
    }
    return list(mistakes.values())[-MAX_EARLIER_MISTAKES:]


def _messages(
    scene: Scene, activities: Sequence[Activity], calls: Sequence[WireEvent], began_at: float
) -> Iterator[tuple[WireEvent, CaseEvent]]:
    """Yield each message, call and note since `began_at`, with the event that shows it."""
    writes = {ports: (activity, found) for activity in activities for ports, found in activity.writes.items()}
    dropped = {message.at for wire in scene.wires for message in wire.dropped}
    for message in itertools.chain(*(wire.shown for wire in scene.wires), calls):
        if message.is_own or not began_at <= message.at <= scene.ended_at:
            continue
        if message.kind == "note":
            yield message, CaseEvent(message.at, EventKind.NOTE, "", masked(message.text))
            continue
        event = _event(message, scene.about)
        event.is_lost = message.at in dropped
        started = [one for one in activities if one.name == message.who and one.began_at <= message.at]
        sender, found = writes.get(message.origin[:2], (started[-1] if started else None, []))
        write = _write_with(found, message.origin[2]) if found else None
        if write and began_at <= write.at <= message.at:
            event.at_s = write.at
        if write and write.place:
            event.place = write.place
            event.during = write.during
            event.is_written_there = True
        elif sender and not (write and message.peer in SENT_BY_CALLER) and (line := sender.line_at(event.at_s)):
            event.place = line.place
            event.during = line
            event.is_written_there = message.kind == "command" and not any(message.origin)  # This is a function call.
        yield message, event


def _event(message: WireEvent, about: Sequence[str]) -> CaseEvent:
    return CaseEvent(
        message.at,
        EventKind.SEND if message.sent else EventKind.RECEIVE,
        message.who,
        masked(message.text),
        peer=message.peer,
        label=message.label,
        is_routine=message.is_routine,
        is_relevant=message.concerns(about) or any(text in message.text for text in about),
        request=() if message.sent else message.words,
    )


def _write_with(writes: Sequence[Write], offset: int) -> Write | None:
    """Return the write that sent the byte at `offset` of a connection, if it was recorded."""
    index = bisect.bisect_right(writes, offset, key=lambda write: write.start)
    return writes[index - 1] if index and offset < writes[index - 1].end else None


def _opening(
    events: Sequence[CaseEvent], proof: CaseEvent | None, got: str, expects_exceptions: bool
) -> tuple[CaseEvent, bool]:
    """Return the event at which to start reading, and whether it is known to show the failure."""
    escaped = [event for event in events if event.raised and event.raised.has_escaped]
    mistakes = [event for event in escaped if event.is_escape(Nature.MISTAKE) and not expects_exceptions]
    cited = [event for event in escaped if event.raised and re.match(rf"{re.escape(event.raised.kind)}\b", got)]
    if expects_exceptions:
        cited = [event for event in cited if event.is_escape(Nature.MISTAKE)]
    elif proof:  # An exception that signals a result, such as a declared one of Thrift, is the reply and not the cause.
        cited = [event for event in cited if not event.is_escape(Nature.DELIBERATE)]
    if mistakes or cited:
        return (cited[-1:] or mistakes)[0], True
    if proof:
        return proof, True
    messages = [event for event in events if event.kind in MESSAGES and not event.is_routine]
    sent = [event for event in messages if event.kind is EventKind.SEND]
    relevant = [event for event in sent if event.is_relevant]
    outputs = [event for event in events if event.kind is EventKind.OUTPUT]
    faults = [event for event in escaped if event.is_escape(Nature.FAULT)]
    return (faults or relevant or sent or outputs or events)[-1], False
