"""Shorten the trace that a simulated check prints, without losing the cause of the failure.

Retries and polls fill most of a long trace, so they go first. The faults and the events that the verdict names stay.
"""

from __future__ import annotations

import collections
import itertools
from collections.abc import Collection, Sequence

from labsupport.node.spacetime import drawn_rows, omission
from labsupport.node.trace import Event, Trace

FAULTS = ("crash", "restart", "pause", "resume", "partition", "heal")
MAX_LINES = 28  # In a longer trace, a line appears at most twice.
LINES_AT_EACH_END = 28  # The middle is cut only after all repeats have gone.
FEW = 14  # Results and the check's interventions stay in the middle if there are fewer than this.
LINES_BEFORE_NAMED = 3  # The last steps of its node explain an event that the verdict names.
# These events need no notice. They restate a client's messages or the verdict, or only say that a node is running.
IMPLIED = ("call", "return", "violation", "start", "wake")


def excerpt(trace: Trace, selected: Collection[int], named: Collection[int]) -> list[str]:
    """Return the lines of the diagram of a part of a run, with a notice at each place where events are omitted.

    Args:
        trace: The whole run.
        selected: The indexes of the events that the check wants to show.
        named: The indexes of the events that the verdict names, which are always shown.
    """
    story = [trace[index] for index in sorted({*selected, *named})]
    delivered = {event.message for event in trace.of_kind("deliver")}
    heading, rows = drawn_rows(trace.nodes, story, delivered)
    kept = _kept([event for event in story if event.index in rows], named)
    # The line on which a message arrives or is lost stands for its sending too.
    told = {event.cause for event in story if event.index in kept and event.kind in ("deliver", "lose")}
    lines = [heading]
    for is_kept, group in itertools.groupby(trace, key=lambda event: event.index in kept):
        if is_kept:
            lines += [rows[event.index] for event in group]
            continue
        gap = [event for event in group if event.index not in told]
        omitted = [event for event in gap if event.kind not in IMPLIED or event.index in rows]
        if len(omitted) == 1 and omitted[0].index in rows:  # A notice for one line would save nothing.
            lines.append(rows[omitted[0].index])
        elif omitted:
            lines.append(omission(omitted))
    return "\n".join(lines).splitlines()


def _kept(events: Sequence[Event], named: Collection[int]) -> set[int]:
    """Return the indexes of the events for which the diagram has room."""
    if len(events) <= MAX_LINES:
        return {event.index for event in events}
    essential = {event.index for event in events if event.kind in FAULTS or event.index in named}
    distinct = _without_repeats(events, essential, times_shown=2)  # The second of two requests can be the cause.
    if len(distinct) > 2 * LINES_AT_EACH_END:
        distinct = _without_repeats(events, essential, times_shown=1)
    return essential | _most_useful(distinct, named)


def _without_repeats(events: Sequence[Event], essential: Collection[int], times_shown: int) -> list[Event]:
    """Return the events without those that read like earlier ones. The first duplicate of each line is a fault."""
    times = collections.Counter[tuple[str, str]]()
    arrived: set[int | None] = set()
    duplicated: set[tuple[str, str]] = set()
    distinct = []
    for event in events:
        line = (event.node, event.words)
        times[line] += 1
        is_first_duplicate = event.kind == "deliver" and event.message in arrived and line not in duplicated
        if is_first_duplicate:
            duplicated.add(line)
        if event.kind == "deliver":
            arrived.add(event.message)
        if times[line] <= times_shown or is_first_duplicate or event.index in essential:
            distinct.append(event)
    return distinct


def _most_useful(events: Sequence[Event], named: Collection[int]) -> set[int]:
    """Return the indexes of the first and the last events, and of those in between that tell the most."""
    useful = [*events[:LINES_AT_EACH_END], *events[-LINES_AT_EACH_END:]]
    middle = events[LINES_AT_EACH_END:-LINES_AT_EACH_END]
    results = [event for event in middle if event.kind == "return"]
    interventions = [event for event in middle if not event.node]  # The check has held, dropped or forged a message.
    for few in (results, interventions):
        if len(few) < FEW:
            useful += few
    for position, event in enumerate(events):
        if event.index in named:
            useful += [earlier for earlier in events[:position] if earlier.node == event.node][-LINES_BEFORE_NAMED:]
    return {event.index for event in useful}
