"""Convert the record of a test case on real servers to the viewer's recording. Each event becomes one step."""

from __future__ import annotations

import bisect
import math
import re
import textwrap
from collections.abc import Mapping, Sequence
from typing import Any

from labsupport.node.case_record import ACTIONS, MESSAGES, CaseEvent, CaseRecord, EventKind, Place, Source
from labsupport.node.text import RAW_REPLIES
from labsupport.view.run import values
from labsupport.view.run.recording import Mark, Recording, Step
from labsupport.view.run.source import Call, Function
from labsupport.view.run.values import STATUS, TYPE, Tree

CHECK = "check"
# These are the simulator's kinds of event with which the diagram draws the same thing.
DRAWN_AS = {
    EventKind.NOTE: "note",
    EventKind.LOCAL: "note",
    EventKind.START: "restart",
    EventKind.KILL: "crash",
    EventKind.EXIT: "exit",
    EventKind.TERMINATE: "note",
    EventKind.PAUSE: "pause",
    EventKind.RESUME: "resume",
}
STATUS_AFTER = {"restart": "up", "crash": "down", "exit": "down", "pause": "paused", "resume": "up"}
# A client object, which shows only its class, and a server's address would push the other variables out of view.
UNINFORMATIVE = re.compile(rf"<(?!(dict|list|set|tuple)>)\w+(>|{RAW_REPLIES})|'\w+://(\S*@)?127\.0\.0\.1:\d+(/[^/]*)?'")


def recording_of(record: CaseRecord, sentence: str) -> Recording:
    """Return the recording of a test case. `sentence` describes its failure, and is "" if it has passed.

    A passing case opens at its first crash, or else at the first message that the learner's code sends.
    """
    events = record.setup + record.events
    converter = _Converter(events)
    initial = dict(converter.states)
    steps = [converter.step(event) for event in events]
    if record.findings:
        described: list[tuple[str, Tree | None]] = [(finding, None) for finding in record.findings]
        last = steps[-1]
        steps.append(Step(last.at_s, "finding", "", "", described, [], last.calls, None, is_cause=True, line=last.line))
    kills = [event for event in record.events if event.kind is EventKind.KILL]
    sent = [event for event in record.events if event.kind is EventKind.SEND]
    opening = events.index(record.opening if sentence else (kills or sent or record.events)[0])
    return Recording(
        sentence=sentence,
        lanes=list(initial),
        initial=initial,
        steps=steps,
        functions=[_function(source) for source in converter.sources],
        log=None,
        earlier=0,
        later=0,
        failure=opening,
        opening=opening,
        is_fallback=not (sentence and record.is_named),
        is_real=True,
        is_start=bool(sentence) and record.is_named and not record.is_failure,
    )


def _function(source: Source) -> Function:
    lines = textwrap.dedent("\n".join(source.lines)).split("\n") if source.lines else []
    return Function(source.name, source.file, source.first, lines, [[] for _ in lines])


def _lane(event: CaseEvent) -> str:
    return CHECK if event.kind is EventKind.NOTE else event.process


def _arrivals(events: Sequence[CaseEvent]) -> dict[int, list[CaseEvent]]:
    """Map the index of each step to the messages that are delivered or lost in it, in the order in which they were.

    A message ends in its own step, unless an action of the check or the end of a later message came first.
    """
    actions = [index for index, event in enumerate(events) if event.kind in (*ACTIONS, EventKind.EXIT)]
    messages = [(index, event) for index, event in enumerate(events) if event.kind in MESSAGES]
    ends = sorted((event.at_s if event.ended_s is None else event.ended_s, index) for index, event in messages)
    arrivals: dict[int, list[CaseEvent]] = {}
    step = 0
    for ended_s, index in ends:
        if ended_s < math.inf:
            count = bisect.bisect_right(actions, ended_s, key=lambda action: events[action].at_s)
            step = max(step, index, actions[count - 1] if count else 0)
            arrivals.setdefault(step, []).append(events[index])
    return arrivals


class _Converter:
    """Converts the events in order, and keeps each process's variables, grouped by function."""

    def __init__(self, events: Sequence[CaseEvent]) -> None:
        processes = [event.process for event in events if event.process]
        peers = [event.peer for event in events if event.kind in MESSAGES]
        marked = [_lane(event) for event in events if not event.subject]
        lanes = dict.fromkeys([*processes, *sorted(dict.fromkeys(peers), key=CHECK.__eq__), *marked])
        first = {event.process: event for event in reversed(events)}
        late = {name for name, event in first.items() if event.kind is EventKind.START}
        self.states: dict[str, Any] = {name: {STATUS: "down" if name in late else "up"} for name in lanes if name}
        self.sources: dict[Source, int] = {}
        self._indexes = {event: index for index, event in enumerate(events)}
        self._executed: dict[str, dict[int, set[int]]] = {}  # Each process numbers its own calls.
        self._arrivals = _arrivals(events)
        self._place: Place | None = None
        self._process = ""

    def step(self, event: CaseEvent) -> Step:
        """Return the step for the next event."""
        kind = DRAWN_AS.get(event.kind, event.kind.value)
        hidden = {f"[{number}]": text for number, text in enumerate(event.hidden, 1)}
        described: list[tuple[str, Tree | None]] = [(str(event), {TYPE: "list"} | hidden if hidden else None)]
        arrivals = self._arrivals.get(self._indexes[event], [])
        if arrivals != [event]:
            described += [(f"{'Lost' if one.is_lost else 'Delivered'}: {one}", None) for one in arrivals]
        place = event.place or (event.last_line.place if event.last_line else None)
        if place or event.process:  # A note of the check leaves the previous step's code in view.
            self._place = place
            self._process = event.process
        if event.kind is EventKind.START:
            self._executed.pop(event.process, None)
        return Step(
            event.at_s,
            kind,
            _lane(event),
            event.peer,
            described,
            changes=self._changes(event, kind),
            calls=self._calls(self._place),
            sender=self._indexes.get(event.subject) if event.subject else None,
            is_cause=event.kind not in (EventKind.LINE, EventKind.RETURN)
            and (event.kind in MESSAGES or bool(event.hidden) or not event.is_routine),
            marks=[self._mark(event, kind), *map(self._arrival, arrivals)],
            line=self._place.line if self._place and event.is_on_line else None,
            during=self._indexes.get(event.during) if event.during and event.is_on_line else None,
        )

    def _mark(self, event: CaseEvent, kind: str) -> Mark:
        if event.kind in MESSAGES:
            source, target = event.route
            return "send", source, target, self._indexes[event], event.label
        if event.subject:  # The diagram has no marker of this kind, because the message's arrow shows what happened.
            return "tap", "", "", None, ""
        if event.raised and event.raised.has_escaped:
            return "error", event.process, "", None, event.raised.kind
        if event.kind is EventKind.LOCAL:
            return kind, event.process, "", None, event.label
        verb = event.text.removeprefix(f"{CHECK}: ").partition(" ")[0] if event.kind is EventKind.NOTE else ""
        verb = verb if verb.endswith("s") else ""  # Not every note begins with what the check does.
        return kind, _lane(event), "", None, "SIGTERM" if event.kind is EventKind.TERMINATE else verb

    def _arrival(self, message: CaseEvent) -> Mark:
        source, target = message.route
        return "lose" if message.is_lost else "deliver", target, source, self._indexes[message], message.label

    def _calls(self, place: Place | None) -> list[Call]:
        if place is None:
            return []
        executed = self._executed.setdefault(self._process, {}).setdefault(place.call, set())
        executed.add(place.line)
        return [Call(self.sources.setdefault(place.function, len(self.sources)), sorted(executed), None)]

    def _changes(self, event: CaseEvent, kind: str) -> list[tuple[values.Path, Tree | None]]:
        if event.process not in self.states:
            return []
        old = self.states[event.process]
        new = {} if event.kind is EventKind.START else dict(old)
        new[STATUS] = STATUS_AFTER.get(kind, old[STATUS])
        # An event within a line shows that line's variables, even if the line began before the test case.
        line = event if event.kind is EventKind.LINE else event.during or event.last_line
        if line and line.place and line.variables is not None:
            new[_scope(line.place)] = {TYPE: "locals", **_informative(line.variables)}
        self.states[event.process] = new
        return list(values.changes(old, new, [event.process]))


def _informative(variables: Mapping[str, Any]) -> dict[str, Any]:
    return {
        name: tree for name, tree in variables.items() if isinstance(tree, dict) or not UNINFORMATIVE.fullmatch(tree)
    }


def _scope(place: Place) -> str:
    return f".{place.function.name}()"
