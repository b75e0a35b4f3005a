"""Fold the messages of a failing test case that do not help to explain it.

A telethon's processes poll, and they work on other pledges. A card shows the messages that name the failing pledge,
their neighbors on the same connection, such as MULTI and EXEC, and the first message of each kind, such as one poll.
"""

from __future__ import annotations

import collections
import dataclasses
from collections.abc import Hashable, Sequence

from labsupport.observe.wiretap import Caption, WireEvent

SCREEN = "Show"  # A story about this is about the reporters.
NEIGHBORS = 2  # This many messages on each side make up one request and its response.


def names(event: WireEvent, texts: Sequence[str]) -> bool:
    """Return whether a message contains one of `texts`. Only its caption has the value of a reply from Redis."""
    return event.concerns(texts) or any(text in event.text for text in texts)


def folded(events: Sequence[WireEvent], about: Sequence[str], pledge_ids: Sequence[str]) -> list[WireEvent]:
    """Return `events`, with each message marked as routine unless it belongs to the story `about` these strings."""
    if not about:
        return list(events)
    other_ids = [pledge_id for pledge_id in pledge_ids if pledge_id not in about]
    named = [index for index, event in enumerate(events) if event.kind != "note" and names(event, about)]
    context = _neighbors(events, set(named)) | _first_of_each_kind(events, start=min(named, default=0))

    def belongs(index: int, event: WireEvent) -> bool:
        if event.who.startswith("reporter"):
            return SCREEN in about
        return names(event, about) or (index in context and not names(event, other_ids))

    return [
        event if event.kind == "note" or belongs(index, event) else as_routine(event)
        for index, event in enumerate(events)
    ]


def as_routine(event: WireEvent) -> WireEvent:
    return dataclasses.replace(event, caption=lambda: Caption(event.label, event.text, is_routine=True))


def _neighbors(events: Sequence[WireEvent], named: set[int]) -> set[int]:
    connections: dict[Hashable, list[int]] = collections.defaultdict(list)
    for index, event in enumerate(events):
        connections[event.who, event.peer, event.origin[:2]].append(index)
    found: set[int] = set()
    for indexes in connections.values():
        for place, index in enumerate(indexes):
            if index in named:
                found.update(indexes[max(0, place - NEIGHBORS) : place + NEIGHBORS + 1])
    return found


def _first_of_each_kind(events: Sequence[WireEvent], start: int) -> set[int]:
    first: dict[Hashable, int] = {}
    for index, event in enumerate(events[start:], start):
        first.setdefault((event.who, event.name, event.sent), index)
    return set(first.values())
