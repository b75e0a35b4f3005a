"""Define the message with which a node's process adds a local event, such as a timer, to the cluster's trace.

The router sees only the messages between nodes, so a `Node` process sends its other events to the address `TRACE`:

    {"src": "n1", "dest": "#trace", "body": {"kind": "timer", "detail": "election"}}
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from labsupport.cluster import TOLD


class LocalEvent(NamedTuple):
    """An event inside one node.

    Attributes:
        kind: One of the kinds of trace event in `TOLD`.
        detail: The last field of the event's trace record, such as the timer's name or the saved values.
    """

    kind: str
    detail: Any

    def as_body(self) -> dict[str, Any]:
        """Return the JSON body of the message that reports this event."""
        return {"kind": self.kind, "detail": self.detail}

    @classmethod
    def from_body(cls, body: Mapping[str, Any]) -> LocalEvent | None:
        """Return the event that a JSON body reports, or None if its kind is not one that a node may report."""
        kind = body.get("kind")
        if not isinstance(kind, str) or kind not in TOLD:
            return None
        detail = body.get("detail")
        # Trace records hold tuples, which JSON has turned into lists.
        return cls(kind, tuple(detail) if isinstance(detail, list) else detail)
