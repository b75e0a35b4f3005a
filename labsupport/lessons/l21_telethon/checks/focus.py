"""Choose what the card of a failing test case shows, among the steps of processes that poll and have other work."""

from __future__ import annotations

import collections
import dataclasses
from collections.abc import Hashable, Sequence

from labsupport.node.case_record import CaseEvent, EventKind
from labsupport.observe.wiretap import Caption, WireEvent

SCREEN = "Show"  # A story about this is about the reporters.
NEIGHBORS = 2  # This many messages on each side make up one request and its response.


def names(event: WireEvent, texts: Sequence[str]) -> bool:
    """Return whether a message contains one of `texts`. Only its caption has the value of a reply from Redis."""
    return event.concerns(texts) or any(text in event.text for text in texts)


def as_routine(event: WireEvent) -> WireEvent:
    """Return a message that a card folds."""
    return dataclasses.replace(event, caption=lambda: Caption(event.label, event.text, is_routine=True))


class Focus:
    """The part of a run that concerns the failure. Exceptions and printed output always belong to it.

    Args:
        about: The IDs of the failing pledges, or `SCREEN`. Without any, everything is shown.
        pledge_ids: The IDs of all pledges.
        bystanders: The roles that have no part in the failure.
    """

    def __init__(self, about: Sequence[str], pledge_ids: Sequence[str], bystanders: tuple[str, ...]) -> None:
        self._about = about
        self._other_ids = [pledge_id for pledge_id in pledge_ids if about and pledge_id not in about]
        self._bystanders = bystanders

    def is_distraction(self, step: CaseEvent) -> bool:
        """Return whether to leave out a line or a return of the learner's code."""
        if step.kind not in (EventKind.LINE, EventKind.RETURN):
            return False
        returns_other_pledge = step.kind is EventKind.RETURN and any(one in step.text for one in self._other_ids)
        return returns_other_pledge or step.process.startswith(self._bystanders)

    def messages(self, events: Sequence[WireEvent]) -> list[WireEvent]:
        """Return the events without the bystanders' messages, and without those about other pledges.

        A message that names no pledge is folded, unless it is the neighbor of one that names a failing pledge, as MULTI
        and EXEC are, or the first of its kind, such as one poll.
        """
        events = [event for event in events if not event.who.startswith(self._bystanders)]
        if not self._about or SCREEN in self._about:
            return events
        named = {index for index, event in enumerate(events) if names(event, self._about)}
        context = _neighbors(events, named) | _first_of_each_kind(events, start=min(named, default=0))
        shown = []
        for index, event in enumerate(events):
            if index not in named and names(event, self._other_ids):
                continue
            belongs = index in named or index in context or event.kind == "note"
            shown.append(event if belongs else as_routine(event))
        return shown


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
