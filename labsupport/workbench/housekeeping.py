"""Leave the messages that only prepare or end a client's work out of a diagram."""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence

from labsupport.observe.traffic import CLOSINGS, HOUSEKEEPING
from labsupport.observe.wiretap import Caption, WireEvent


def without_housekeeping(messages: Sequence[WireEvent]) -> list[WireEvent]:
    """Mark declarations and closings as routine, unless they have failed or there is nothing else to show."""
    folded = set()
    latest: dict[tuple[int, int], int] = {}  # This holds the index of each connection's latest request.
    for index, message in enumerate(messages):
        if message.is_routine:
            continue
        if message.sent:
            latest[message.origin[:2]] = index
            if message.label in HOUSEKEEPING and not message.passage.is_lost:
                folded.add(index)
        elif message.label in CLOSINGS:  # This is how RabbitMQ rejects a request.
            folded.discard(latest.get(message.origin[:2], -1))
    result = [
        dataclasses.replace(message, caption=Caption(message.label, message.text, True)) if index in folded else message
        for index, message in enumerate(messages)
    ]
    return list(messages) if all(message.is_routine for message in result) else result
