"""Draw the messages of a record as a sequence diagram that needs no script.

Time runs downward, so each message has a row with room for its values. The diagram is a list that a style sheet lays
out. Screen readers, and untrusted notebooks, which lose their style sheets, therefore get one sentence for each arrow.
"""

from __future__ import annotations

import dataclasses
import math
from collections.abc import Sequence
from html import escape

from labsupport.node.case_record import MESSAGES, CaseEvent, CaseRecord, EventKind
from labsupport.view.cards import folded_run
from labsupport.view.run.real_run import recording_of
from labsupport.view.run.viewer import RunViewer
from labsupport.view.workbench.card import WorkbenchCard

NO_MESSAGES = "No messages were seen."
ONLY_ROUTINE = "Only routine messages were seen, such as handshakes and heartbeats."
MAX_UNBROKEN_LETTERS = 16  # A longer word in a lane's name is broken, because it would widen all lanes.
MARKERS = {
    EventKind.START: "▸ started",
    EventKind.KILL: "✗ killed",
    EventKind.TERMINATE: "SIGTERM",
    EventKind.PAUSE: "paused",
    EventKind.RESUME: "resumed",
    EventKind.EXIT: "■ exited",
}


@dataclasses.dataclass(repr=False, eq=False)
class MessageDiagram(WorkbenchCard):
    """The sequence diagram of a record's messages, without the routine ones. The run viewer is folded below it.

    Args:
        record: The record, or None if no messages were seen.
        notes: Sentences that say what could not be seen or was cut.
        first: The leftmost lane. The default is the sender of the first message.
    """

    record: CaseRecord | None
    notes: Sequence[str] = ()
    first: str = ""

    def messages(self) -> list[str]:
        """Return a sentence for each arrow, and for each local event of a call."""
        return [_sentence(event) for event in self._events() if event.kind in (*MESSAGES, EventKind.LOCAL)]

    def _events(self) -> list[CaseEvent]:
        return [event for event in self.record.events if _is_drawn(event)] if self.record else []

    def _absence(self) -> str:
        """Return the reason why the diagram has no arrow, or "" if it has one or the notes give the reason."""
        if self.messages() or self.notes:
            return ""
        return ONLY_ROUTINE if self.record and any(event.peer for event in self.record.events) else NO_MESSAGES

    def text(self) -> str:
        return "\n".join(filter(None, [*map(_sentence, self._events()), self._absence(), *self.notes]))

    def drawing(self) -> str:
        """Return the HTML of the diagram alone."""
        events = self._events()
        return _diagram(events, _lanes(events, self.first)) if events else ""

    def html(self) -> str:
        parts = [self.drawing()]
        if absence := self._absence():
            parts.append(f'<p class="lab-note">{absence}</p>')
        parts.append(self._notes_html())
        if self.record and self.record.events:
            parts.append(folded_run(RunViewer(recording_of(self.record, sentence="")).html()))
        return "".join(parts)


def _is_drawn(event: CaseEvent) -> bool:
    if event.raised:
        # gRPC's `abort` leaves a handler with an exception, but its status has an arrow.
        is_abort = event.text == "raises Exception" and event.place and "abort" in event.place.code
        return event.raised.has_escaped and not is_abort
    return not event.is_routine and event.kind in (*MESSAGES, *MARKERS, EventKind.LOCAL, EventKind.NOTE, EventKind.FOLD)


def _sentence(event: CaseEvent) -> str:
    return f"{event}{_fate(event)}"


def _fate(event: CaseEvent) -> str:
    return " (lost)" if event.is_lost else " (not seen to arrive)" * (event.ended_s == math.inf)


def _lanes(events: Sequence[CaseEvent], first: str) -> list[str]:
    """Return the names from left to right, in the order in which a request from `first` can reach them."""
    routes = dict.fromkeys(event.route for event in events if event.kind in MESSAGES)
    names = [name for route in routes for name in route]
    names += [event.process for event in events if event.process and event.kind is not EventKind.FOLD]
    unplaced = set(names)

    def branch(name: str) -> list[str]:
        neighbors = sorted({other for route in routes if name in route for other in route} & unplaced)
        unplaced.difference_update(neighbors)
        # Short branches come first, so that the arrows to the others cross few lanes.
        return [name, *(lane for lanes in sorted(map(branch, neighbors), key=len) for lane in lanes)]

    result = []
    for name in (first, *names):
        if name in unplaced:
            unplaced.remove(name)
            result += branch(name)
    return result


def _diagram(events: Sequence[CaseEvent], lanes: Sequence[str]) -> str:
    names = " ".join(f"<b>{escape(name)}</b>" for name in lanes)
    rows = "".join(_row(event, lanes) for event in events)
    letters = min(max(map(len, " ".join(lanes).replace("-", "- ").split()), default=0), MAX_UNBROKEN_LETTERS)
    return (
        f'<div class="lab-sequence" style="--lanes:{len(lanes) or 1};--letters:{letters}" tabindex="0" role="group" '
        f'aria-label="Sequence diagram of the messages"><div class="lab-lanes">{names}</div><ol>{rows}</ol></div>'
    )


def _row(event: CaseEvent, lanes: Sequence[str]) -> str:
    if event.kind in MESSAGES:
        return _arrow(event, lanes)
    if event.kind in (EventKind.NOTE, EventKind.FOLD) or event.process not in lanes:
        return f'<li class="lab-remark"><span>{escape(event.text)}</span></li>'
    marker = f"✗ {event.raised.kind}" if event.raised else MARKERS.get(event.kind, event.text)
    is_fault = event.raised is not None or event.kind in (EventKind.KILL, EventKind.LOCAL)
    return (
        f'<li class="lab-marker{" lab-fault" * is_fault}" style="--first:{lanes.index(event.process)}">'
        f'<i class="lab-spoken">{escape(str(event))} </i>'
        f'<span aria-hidden="true" title="{escape(str(event))}">{escape(marker)}</span></li>'
    )


def _arrow(event: CaseEvent, lanes: Sequence[str]) -> str:
    source, target = event.route
    start, end = lanes.index(source), lanes.index(target)
    classes = f"lab-arrow{' lab-leftward' * (end < start)}{' lab-fault' * event.is_lost}"
    classes += " lab-unconfirmed" * (event.ended_s == math.inf)
    name = event.label if event.text.startswith(event.label) else ""
    label = (
        f"<b>{escape(name)}</b>{escape(event.text.removeprefix(name))}{' (to itself)' * (start == end)}{_fate(event)}"
    )
    return (
        f'<li class="{classes}" style="--first:{min(start, end)};--length:{abs(end - start)}">'
        f'<i class="lab-spoken">{escape(source)} → {escape(target)}: </i><div><span>{label}</span></div></li>'
    )
