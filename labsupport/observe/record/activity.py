"""Turn the tape of one child process into events.

The learner's code can write anything to its tape. Every value is therefore checked or truncated, and stays text.
"""

from __future__ import annotations

import bisect
import dataclasses
import re
import signal
from collections.abc import Mapping
from typing import Any

from labsupport.node.case_record import CaseEvent, EventKind, Nature, Place, Raised, Source
from labsupport.node.text import cut, masked, printable
from labsupport.observe.child.failures import display_name
from labsupport.observe.child.recording import entries
from labsupport.observe.child.recording.entries import Lost
from labsupport.observe.child.recording.snapshots import MAX_DEPTH, TYPE, inline
from labsupport.observe.child.reports import Frame
from labsupport.observe.child.tape import Action, Tape
from labsupport.observe.record.output import other_output

MAX_LINE_LENGTH = 300
MAX_OUTPUT_LINES = 6  # Of one longer piece of output, only the first and the last lines are shown.
MAX_TREE_KEYS = 100
MAX_VERB_LENGTH = 20
MAX_OPEN_CALLS = 200
CLEAN_EXIT = "exits with status 0"
SIGNALS = {
    EventKind.KILL: "kills {} with SIGKILL",
    EventKind.TERMINATE: "sends SIGTERM to {}",
    EventKind.PAUSE: "pauses {} with SIGSTOP",
    EventKind.RESUME: "resumes {} with SIGCONT",
    EventKind.START: "starts {}",
}
GAPS: dict[int, str] = {
    Lost.LINES: "{} runs too many lines, so the later ones are not recorded",
    Lost.EXCEPTIONS: "{} is no longer traced, so later lines and exceptions may be missing",
    Lost.MIDDLE: "{} did too much to record, so some earlier events are missing",
}
Located = entries.Ran | entries.Wrote | entries.Threw | entries.Sent


@dataclasses.dataclass(frozen=True)
class Write:
    """A write to a socket, which ends before the byte `end` of its connection."""

    at: float
    start: int
    end: int
    place: Place | None
    during: CaseEvent | None


class Activity:
    """What one process did. The times of its events are those of the monotonic clock.

    Attributes:
        events: Its lines, output and exceptions, its start and exit, and the signals that it received.
        writes: Its writes to each connection, by the connection's two ports.
    """

    def __init__(self, name: str, tape: Tape) -> None:
        self.name = name
        self.began_at = tape.actions[0].at
        self.events = [_action(name, action) for action in tape.actions]
        self.writes: dict[tuple[int, int], list[Write]] = {}
        self._sources: dict[int, Source] = {}
        self._running: dict[int, CaseEvent] = {}  # This is the current line of each open call, with the latest last.
        self._timeline: list[tuple[float, CaseEvent | None]] = []
        self._thrown: dict[int, CaseEvent] = {}
        self._written: list[entries.Wrote] = []
        for entry in tape.entries():
            self._read(entry)
        for at, line in other_output(tape, self._written):
            self._add(at, EventKind.OUTPUT, f"prints: {_clean(line)}")
        self._omit_exit_after_escape()
        self._timeline.sort(key=lambda moment: moment[0])
        self._lines = sorted(
            ((event.at_s, event) for event in self.events if event.kind is EventKind.LINE), key=lambda line: line[0]
        )

    def line_at(self, at: float) -> CaseEvent | None:
        """Return the latest line that had begun at a time, among the calls that had not ended."""
        index = bisect.bisect_right(self._timeline, at, key=lambda moment: moment[0])
        return self._timeline[index - 1][1] if index else None

    def last_line_at(self, at: float) -> CaseEvent | None:
        """Return the line that was running at a time, or else the last one that had run by then."""
        index = bisect.bisect_right(self._lines, at, key=lambda line: line[0])
        return self.line_at(at) or (self._lines[index - 1][1] if index else None)

    def _omit_exit_after_escape(self) -> None:
        """Leave out a clean exit after the learner's code has ended with an exception, which the driver has caught."""
        endings = [event for event in self.events if event.kind in (EventKind.EXCEPTION, EventKind.RETURN)]
        if endings and endings[-1].raised and endings[-1].raised.has_escaped:
            self.events = [event for event in self.events if (event.kind, event.text) != (EventKind.EXIT, CLEAN_EXIT)]

    def _read(self, entry: entries.Entry) -> None:
        match entry:
            case entries.Defined():
                lines = tuple(_clean(line) for line in entry.lines[: entries.MAX_SOURCE_LINES])
                source = Source(_clean(entry.name), _clean(display_name(entry.file)), entry.first, lines)
                self._sources[entry.function] = source
            case entries.Ran():
                self._ran(entry)
            case entries.Wrote():
                self._wrote(entry)
            case entries.Threw():
                self._threw(entry)
            case entries.Sent():
                write = Write(entry.at, entry.start, entry.end, self._place(entry), self._line_of(entry))
                self.writes.setdefault((entry.own_port, entry.other_port), []).append(write)
            case entries.Gap() if entry.lost in GAPS:
                self._add(entry.at, EventKind.FOLD, GAPS[entry.lost].format(self.name))
                self._running.clear()
                self._timeline.append((entry.at, None))

    def _add(self, at: float, kind: EventKind, text: str, **fields: Any) -> CaseEvent:
        self.events.append(CaseEvent(at, kind, self.name, text, **fields))
        return self.events[-1]

    def _place(self, entry: Located) -> Place | None:
        source = self._sources.get(entry.function)
        return Place(source, entry.line, entry.call) if source and entry.line else None

    def _line_of(self, entry: Located) -> CaseEvent | None:
        line = self._running.get(entry.call)
        return line if line and line.place and line.place.line == entry.line else None

    def _ran(self, entry: entries.Ran) -> None:
        previous = self._running.pop(entry.call, None)
        variables = _changed(previous.variables or {} if previous else {}, entry.changes)
        if entry.skipped:
            self._add(entry.at, EventKind.FOLD, "lines of a fast loop are not recorded", is_routine=True)
        elif previous:
            previous.variables = variables
        if place := self._place(entry):
            line = self._add(entry.at, EventKind.LINE, place.code, place=place, variables=variables)
            self._running[entry.call] = line
            if len(self._running) > MAX_OPEN_CALLS:
                del self._running[next(iter(self._running))]
        elif previous and previous.place and entry.returned and previous.place.function.name.isidentifier():
            text = f"returns {inline(_tree(entry.returned[0]))} from {previous.place.function.name}()"
            # The last line to run can also be a `with`, the end of a `finally`, or the end of the function.
            is_on_line = not entry.skipped and bool(re.match(r"return\b", previous.place.code))
            self._add(entry.at, EventKind.RETURN, text, place=previous.place, during=previous, is_on_line=is_on_line)
        self._timeline.append((entry.at, next(reversed(self._running.values()), None)))

    def _wrote(self, entry: entries.Wrote) -> None:
        lines = entry.text.split("\n")
        self._written.append(entry)
        if entry.verb:
            text = f"{_clean(entry.verb)[:MAX_VERB_LENGTH]}: {_excerpt(lines)}"
            self._add(entry.at, EventKind.OUTPUT, text, place=self._place(entry), during=self._line_of(entry))

    def _threw(self, entry: entries.Threw) -> None:
        event = self._thrown.get(entry.number)
        if event is None:
            event = self._add(entry.at, EventKind.EXCEPTION, "", place=self._place(entry), during=self._line_of(entry))
            self._thrown[entry.number] = event
        has_escaped = entry.has_escaped
        kind = _clean(entry.kind)
        message = _excerpt(entry.message.splitlines())
        event.raised = Raised(kind, message, has_escaped, Nature(entry.nature % len(Nature)))
        event.text = f"{'raises' if has_escaped else 'raises and catches'} {kind}{f': {message}' if message else ''}"


def place_of(frame: Frame) -> Place:
    """Return the place of a line that a process has reported in a stack, and not on its tape."""
    source = Source(_clean(frame.function), _clean(display_name(frame.file)), frame.line, (_clean(frame.source),))
    return Place(source, frame.line, 0)


def _action(name: str, action: Action) -> CaseEvent:
    if action.kind is not EventKind.EXIT:
        text = f"check: {SIGNALS[action.kind].format(name)}{f'; {action.remark}' if action.remark else ''}"
        return CaseEvent(action.at, action.kind, name, text)
    status = int(action.remark)
    is_signal = -status in tuple(signal.Signals)
    text = f"exits on {signal.Signals(-status).name}" if is_signal else f"exits with status {status}"
    return CaseEvent(action.at, action.kind, name, text)


def _clean(text: object) -> str:
    """Return a bounded line of text without passwords or control characters."""
    return cut(printable(masked(str(text)[: 4 * MAX_LINE_LENGTH])), MAX_LINE_LENGTH)


def _excerpt(lines: list[str]) -> str:
    half = MAX_OUTPUT_LINES // 2
    shown = lines if len(lines) <= MAX_OUTPUT_LINES else [*lines[:half], "[...]", *lines[-half:]]
    return "\n".join(map(_clean, shown))


def _changed(variables: Mapping[str, Any], changes: Mapping[str, Any]) -> Mapping[str, Any]:
    if not changes:
        return variables
    trees = {f".{_clean(name)}": None if tree is None else _tree(tree) for name, tree in changes.items()}
    found = [(key, tree) for key, tree in {**variables, **trees}.items() if tree is not None]
    return dict(found[:MAX_TREE_KEYS])


def _tree(tree: Any, depth: int = 0) -> Any:
    if not isinstance(tree, dict) or depth > MAX_DEPTH:
        return _clean(tree if isinstance(tree, str) else "?")
    parts = [(_clean(key), part) for key, part in tree.items() if key.startswith((".", "["))]
    return {TYPE: _tree(tree.get(TYPE), MAX_DEPTH + 1)} | {
        key: _tree(part, depth + 1) for key, part in parts[:MAX_TREE_KEYS]
    }
