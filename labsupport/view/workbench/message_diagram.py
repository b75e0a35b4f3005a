"""Draw the messages of a record as a sequence diagram that needs no script.

Time runs downward, so each message has a row with room for its values. The diagram is a list that a style sheet lays
out. Screen readers, and untrusted notebooks, which lose their style sheets, therefore get one sentence for each arrow.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence
from html import escape

from labsupport.node.case_record import MESSAGES, CaseEvent, CaseRecord, EventKind
from labsupport.view.cards import folded_run
from labsupport.view.run.real_run import recording_of
from labsupport.view.run.viewer import RunViewer
from labsupport.view.workbench.card import WorkbenchCard

NO_MESSAGES = "No messages were seen."
ONLY_ROUTINE = "Only routine messages were seen, such as handshakes and heartbeats."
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
    """

    record: CaseRecord | None
    notes: Sequence[str] = ()

    def _events(self) -> list[CaseEvent]:
        return [event for event in self.record.events if _is_drawn(event)] if self.record else []

    def _absence(self) -> str:
        """Return the reason why the diagram has no arrow, or "" if it has one."""
        if any(event.kind in MESSAGES for event in self._events()):
            return ""
        return ONLY_ROUTINE if self.record and any(event.peer for event in self.record.events) else NO_MESSAGES

    def text(self) -> str:
        return "\n".join(filter(None, [*map(_sentence, self._events()), self._absence(), *self.notes]))

    def html(self) -> str:
        parts = []
        if events := self._events():
            parts.append(_diagram(events))
        if absence := self._absence():
            parts.append(f'<p class="lab-note">{absence}</p>')
        parts.append(self._notes_html())
        if self.record and self.record.events:
            parts.append(folded_run(RunViewer(recording_of(self.record, sentence="")).html()))
        return "".join(parts)


def _is_drawn(event: CaseEvent) -> bool:
    if event.raised:
        return event.raised.has_escaped
    return not event.is_routine and event.kind in (*MESSAGES, *MARKERS, EventKind.NOTE, EventKind.FOLD)


def _sentence(event: CaseEvent) -> str:
    return f"{event}{' (lost)' * event.is_lost}"


def _lanes(events: Sequence[CaseEvent]) -> list[str]:
    """Return the names from left to right. The servers, or else a single client, are central, which shortens arrows."""
    servers = list(dict.fromkeys(event.peer for event in events if event.kind in MESSAGES))
    processes = dict.fromkeys(event.process for event in events if event.kind is not EventKind.FOLD)
    clients = [name for name in processes if name and name not in servers]
    outer, central = (servers, clients) if len(clients) == 1 < len(servers) else (clients, servers)
    half = (len(outer) + 1) // 2
    return [*outer[:half], *central, *outer[half:]]


def _diagram(events: Sequence[CaseEvent]) -> str:
    lanes = _lanes(events)
    names = " ".join(f"<b>{escape(name)}</b>" for name in lanes)
    rows = "".join(_row(event, lanes) for event in events)
    return (
        f'<div class="lab-sequence" style="--lanes:{len(lanes) or 1}" tabindex="0" role="group" '
        f'aria-label="Sequence diagram of the messages"><div class="lab-lanes">{names}</div><ol>{rows}</ol></div>'
    )


def _row(event: CaseEvent, lanes: Sequence[str]) -> str:
    if event.kind in MESSAGES:
        return _arrow(event, lanes)
    if event.kind in (EventKind.NOTE, EventKind.FOLD) or event.process not in lanes:
        return f'<li class="lab-remark"><span>{escape(event.text)}</span></li>'
    marker = f"✗ {event.raised.kind}" if event.raised else MARKERS[event.kind]
    is_fault = event.raised is not None or event.kind is EventKind.KILL
    return (
        f'<li class="lab-marker{" lab-fault" * is_fault}" style="--first:{lanes.index(event.process)}">'
        f'<i class="lab-spoken">{escape(str(event))} </i>'
        f'<span aria-hidden="true" title="{escape(str(event))}">{escape(marker)}</span></li>'
    )


def _arrow(event: CaseEvent, lanes: Sequence[str]) -> str:
    source, target = event.route
    start, end = lanes.index(source), lanes.index(target)
    classes = f"lab-arrow{' lab-leftward' * (end < start)}{' lab-fault' * event.is_lost}"
    name = event.label if event.text.startswith(event.label) else ""
    label = f"<b>{escape(name)}</b>{escape(event.text.removeprefix(name))}{' (lost)' * event.is_lost}"
    return (
        f'<li class="{classes}" style="--first:{min(start, end)};--length:{abs(end - start)}">'
        f'<i class="lab-spoken">{escape(source)} → {escape(target)}: </i><span>{label}</span></li>'
    )
