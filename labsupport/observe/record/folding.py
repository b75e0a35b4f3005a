"""Shorten the events of a test case: fold what is routine or repeated, and only then leave out the least useful."""

from __future__ import annotations

import collections
import itertools
from collections.abc import Hashable, Iterator, Sequence

from labsupport.node.case_record import ACTIONS, MESSAGES, CaseEvent, EventKind

ROUNDS_SHOWN = 2  # A repetition shows this many rounds, then a fold, and then its last round.
MAX_SERIES = 6
MAX_HIDDEN = 40
MAX_LABELS = 3
NEIGHBORS = 6  # This many events on each side of the opening event are as important as it is.


def folded(events: Sequence[CaseEvent], opening: CaseEvent) -> list[CaseEvent]:
    """Return the events with the routine messages and the repetitions folded. `opening` stays."""
    stretches = _stretches(_without_routine(events, opening))
    return [event for stretch in stretches for event in _without_repetitions(stretch, opening)]


def _without_routine(events: Sequence[CaseEvent], opening: CaseEvent) -> list[CaseEvent]:
    """Replace the routine messages between a process and a server, up to the next other message, by one fold.

    A single one is left out, because its fold would save nothing.
    """
    held = {event.subject for event in events}

    def is_routine(event: CaseEvent) -> bool:
        return event.is_routine and event.kind in MESSAGES and event is not opening and event not in held

    groups: list[list[CaseEvent]] = []
    unfinished: dict[tuple[str, str], list[CaseEvent]] = {}
    for event in events:
        if not is_routine(event):
            groups.append([event])
            if event.kind in (*MESSAGES, *ACTIONS):
                unfinished.clear()
        elif (event.process, event.peer) in unfinished:
            unfinished[event.process, event.peer].append(event)
        else:
            groups.append(unfinished.setdefault((event.process, event.peer), [event]))
    groups = [group for group in groups if len(group) > 1 or not is_routine(group[0])]
    return [_routine(group) if is_routine(group[0]) else group[0] for group in groups]


def _routine(messages: Sequence[CaseEvent]) -> CaseEvent:
    first = messages[0]
    labels = list(dict.fromkeys(message.label for message in messages if message.kind is first.kind))
    names = ", ".join(labels[:MAX_LABELS]) + ", ..." * (len(labels) > MAX_LABELS)
    count = _counted(len(messages), "routine message")
    fold = _fold(first, messages, f"{first.process} and {first.peer}: {count}: {names}")
    fold.is_routine = True
    fold.peer = first.peer
    fold.label = names
    fold.place = first.place
    fold.during = first.during
    return fold


def _key(event: CaseEvent) -> Hashable:
    """Return what an event has in common with its repetitions."""
    line = event.place and (event.place.function.name, event.place.line)
    if event.kind in MESSAGES:
        return event.kind, event.process, event.peer, event.text, event.request, event.is_lost
    return event.kind, event.process, line, event.label if event.is_routine else event.text


def _stretches(events: Sequence[CaseEvent]) -> Iterator[list[CaseEvent]]:
    """Split the events before each action of the check, each local event, and each message or output that is new."""
    known: set[Hashable] = set()
    stretch: list[CaseEvent] = []
    for event in events:
        if event.kind in (*ACTIONS, EventKind.LOCAL) or (event.kind is not EventKind.LINE and _key(event) not in known):
            yield stretch
            stretch = []
        known.add(_key(event))
        stretch.append(event)
    yield stretch


def _without_repetitions(stretch: Sequence[CaseEvent], opening: CaseEvent) -> Iterator[CaseEvent]:
    last = {_key(event): event for event in stretch}
    counts = collections.Counter[Hashable]()
    repeated: dict[CaseEvent, None] = {}
    for event in stretch:
        key = _key(event)
        counts[key] += 1
        if counts[key] > ROUNDS_SHOWN and event is not last[key] and event not in (opening, opening.during):
            repeated[event] = None
    for event in stretch:
        if event not in repeated or len(repeated) == 1:
            yield event
        elif event is next(iter(repeated)):
            yield _summary(list(repeated), "{} like those above")


def without_series(events: Sequence[CaseEvent], opening: CaseEvent) -> list[CaseEvent]:
    """Fold the middle of each long series of received messages that differ only in their values.

    `opening` stays, and so do the messages about what the check examined.
    """

    def series(event: CaseEvent) -> Hashable:
        is_plain = event.kind is EventKind.RECEIVE and not event.is_relevant and event is not opening
        return (event.process, event.peer, event.label) if is_plain else event

    result = []
    for _, found in itertools.groupby(events, key=series):
        group = list(found)
        if len(group) > MAX_SERIES:
            group[ROUNDS_SHOWN:-1] = [_summary(group[ROUNDS_SHOWN:-1], "{} like those above")]
        result += group
    return result


def shortened(events: Sequence[CaseEvent], opening: CaseEvent, limit: int) -> list[CaseEvent]:
    """Return the `limit` most useful events, in order, with a fold for each gap.

    Those near `opening` come first, with the output and the exceptions of each line. The check's actions and the
    messages about what it examined follow, and the other lines come last.
    """
    center = events.index(opening)
    by_line: dict[Hashable, list[CaseEvent]] = {}
    for event in events:
        if event.kind in (EventKind.OUTPUT, EventKind.EXCEPTION) and event.place:
            by_line.setdefault((event.kind, event.place.function.name, event.place.line), []).append(event)
    telling = {event for group in by_line.values() for event in (group[0], group[-1])}

    held = {event.subject for event in events}

    def rank(index: int) -> tuple[int, int]:
        event = events[index]
        distance = abs(index - center)
        if distance <= NEIGHBORS or event in telling:
            return 0, distance
        if event.kind in (*ACTIONS, EventKind.EXIT) or event.is_relevant or event in held:
            return 1, distance
        return 3 if event.kind is EventKind.LINE or event.is_routine else 2, distance

    kept = set(sorted(range(len(events)), key=rank)[:limit])
    result = []
    for is_kept, indexes in itertools.groupby(range(len(events)), key=kept.__contains__):
        group = [events[index] for index in indexes]
        result += group if is_kept or len(group) == 1 else [_summary(group, "{} not shown")]
    return result


def _summary(events: Sequence[CaseEvent], template: str) -> CaseEvent:
    others = [event for event in events if event.kind is not EventKind.LINE and not event.is_routine]
    count = _counted(len(others), "more event") if others else _counted(len(events), "more step")
    fold = _fold(events[0], others, template.format(count))
    fold.is_routine = not others
    return fold


def _fold(first: CaseEvent, hidden: Sequence[CaseEvent], text: str) -> CaseEvent:
    sentences = tuple(map(str, hidden[:MAX_HIDDEN]))
    last_line = first if first.kind is EventKind.LINE else first.during or first.last_line
    return CaseEvent(first.at_s, EventKind.FOLD, first.process, text, hidden=sentences, last_line=last_line)


def _counted(count: int, noun: str) -> str:
    return f"{count:,} {noun}{'s' * (count != 1)}"
