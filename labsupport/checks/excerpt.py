"""Shorten the trace that a simulated check prints, without losing the cause of the failure.

Retries and polls fill most of a long trace, so they go first. The faults and the events that the verdict names stay.
"""

from __future__ import annotations

import collections
import itertools
from collections.abc import Collection, Sequence

from labsupport.node.spacetime import drawn_rows
from labsupport.node.trace import Event, Trace

FAULTS = ("crash", "restart", "pause", "resume", "partition", "heal")
MAX_LINES = 28  # In a longer trace, a line appears at most twice.
LINES_AT_EACH_END = 28  # The middle is cut only after all repeats have gone.
FEW = 14  # Results and the check's interventions stay in the middle if there are fewer than this.
LINES_BEFORE_NAMED = 3  # The last steps of its node explain an event that the verdict names.
INDENT = " " * 10


def excerpt(story: Trace, named: Collection[int], delivered: Collection[int | None]) -> list[str]:
    """Return the lines of the diagram of `story`, which is a part of a run.

    Args:
        named: The indexes in `story` of the events that the verdict names.
        delivered: The numbers of the messages that arrived in the whole run.
    """
    heading, rows = drawn_rows(story.nodes, story.events, delivered)
    events = [story[index] for index in rows]
    if len(events) <= MAX_LINES:
        return "\n".join([heading, *rows.values()]).splitlines()
    essential = {event.index for event in events if event.kind in FAULTS} | set(named)
    distinct = _without_repeats(events, essential, times_shown=2)  # The second of two requests can be the cause.
    if len(distinct) > 2 * LINES_AT_EACH_END:
        distinct = _without_repeats(events, essential, times_shown=1)
    kept = essential | _most_useful(distinct, named)
    lines = [heading]
    for is_kept, found in itertools.groupby(distinct, key=lambda event: event.index in kept):
        group = list(found)
        if is_kept or len(group) == 1:
            lines += [rows[event.index] for event in group]
        else:
            lines.append(f"{INDENT}... {len(group)} events are not shown ...")
    if repeats := len(events) - len(distinct):
        lines.append(f"{INDENT}... {repeats} events are not shown, because each repeats a line above ...")
    return "\n".join(lines).splitlines()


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
    return distinct if len(events) - len(distinct) > 1 else list(events)  # A notice for one line would save nothing.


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
