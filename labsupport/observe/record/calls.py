"""Show the calls that the learner's code makes to a driver's functions, which pass through no wiretap.

A driver adds the fields from `shown_as` to an event: ``tell("begun", **shown_as(f"handle({text!r})"))``.
"""

from __future__ import annotations

import time
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from labsupport.node.text import cut
from labsupport.observe.wiretap.events import MAX_TEXT_LENGTH, Caption, WireEvent

if TYPE_CHECKING:
    from labsupport.observe.child import Child

FIELD = "shown_as"


def shown_as(call: str) -> dict[str, Any]:
    """Return the fields that make the record show a call, such as "work()", at the current time and line."""
    return {FIELD: [time.monotonic(), cut(call, MAX_TEXT_LENGTH)]}


def call_in(child: Child, event: dict[str, Any]) -> WireEvent | None:
    """Return the call that an event of `child` reports, if any. The result is only for display, as in `must`."""
    match event.get(FIELD):
        case [float(at), str(text)]:
            text = "".join(letter if letter.isprintable() else "?" for letter in text[:MAX_TEXT_LENGTH])
            return WireEvent(child.name, "command", True, "", at=at, caption=Caption(text.partition("(")[0], text))
    return None


def calls_of(child: Child) -> Iterator[WireEvent]:
    """Yield all calls that a process has reported."""
    return filter(None, (call_in(child, event) for event in list(child.told)))
