"""Draw a trace as a plain-text space-time diagram, with one column per node and time running downward.

A node's column shows ``|`` while it runs and ``:`` while it is down or paused. ``o`` marks an action of the node, ``*``
a delivery, ``x`` a crash or a lost message, and ``!`` an error or a violation. Each line also describes its event in
words.
"""

from __future__ import annotations

import collections
import re
from collections.abc import Collection, Sequence

from labsupport.node.text import cut
from labsupport.node.trace import Event, Trace

WIDTH = 6  # This is the minimum width of a node's column, in characters.
MAX_DESCRIPTION_CHARS = 150  # The description of an event is truncated to this many characters.
MOST_LINES = 120  # By default, a diagram shows at most this many events, the most recent ones.
MAX_NAMES = 4  # A notice names this many kinds of omitted events.

_OMISSION = re.compile(r" +\.\.\. \d+ events? (is|are) not shown ")
_MARKS = {"deliver": "*", "lose": "x", "crash": "x", "error": "!", "violation": "!"}


def drawn(trace: Trace, *, lines: int = MOST_LINES, saves: bool = False) -> str:
    """Return a trace as a plain-text space-time diagram, with one column per node.

    Args:
        trace: The trace to draw, such as ``world.trace``.
        lines: The maximum number of events. Earlier events are omitted.
        saves: Whether to include the events in which nodes save their state.

    >>> from labsupport import Crash, Faults, Node, World, drawn
    >>> world = World(Node, nodes=1, faults=Faults(plan=[Crash("n1", at_s=1.0)]))
    >>> world.run()
    >>> print(drawn(world.trace))
              n1
       0.0000 o      n1 starts
       1.0000 x      n1 crashes
       1.1000 o      n1 restarts
    """
    events = [event for event in trace if event.kind != "save" or saves]
    left_out = max(0, len(events) - lines)
    arrived = {event.message for event in events if event.kind == "deliver"}
    heading, rows = drawn_rows(trace.nodes, events, arrived, left_out)
    notice = [f"          ... {left_out} earlier events are not shown ..."] if left_out else []
    return "\n".join([heading, *notice, *rows.values()])


def omission(events: Sequence[Event]) -> str:
    """Return the line that stands in a diagram for omitted events. It names the most frequent, with messages first."""
    messages = collections.Counter(event.fields["type"] for event in events if _is_message(event))
    others = collections.Counter(event.kind for event in events if not _is_message(event))
    names = [name for counts in (messages, others) for name, _ in counts.most_common()]
    listed = ", ".join(map(str, names[:MAX_NAMES])) + ", etc." * (len(names) > MAX_NAMES)
    count = "1 event is" if len(events) == 1 else f"{len(events)} events are"
    return f"{' ' * 10}... {count} not shown ({cut(listed, MAX_DESCRIPTION_CHARS)}) ..."


def has_omissions(lines: Sequence[str]) -> bool:
    """Return whether one of these lines is an `omission`."""
    return any(_OMISSION.match(line) for line in lines)


def _is_message(event: Event) -> bool:
    return event.kind in ("send", "deliver", "lose") and isinstance(event.fields.get("type"), str)


def drawn_rows(
    nodes: Sequence[str], events: Sequence[Event], arrived: Collection[int | None], left_out: int = 0
) -> tuple[str, dict[int, str]]:
    """Return a diagram's heading, and the row of each event by its index, except for the first `left_out` events."""
    busy = {event.node for event in events if event.kind != "start"} | {event.peer for event in events}
    lanes = [name for name in nodes if name in busy] or list(nodes)
    down: set[str] = set()
    for event in events[:left_out]:
        _follow(event, down)
    width = max([WIDTH, *(len(name) + 2 for name in lanes)])
    rows = {}
    for event in events[left_out:]:
        _follow(event, down)
        if event.node in lanes or not event.node:
            rows[event.index] = _line(event, lanes, width, down, event.message in arrived)
    return " " * 10 + "".join(f"{name:<{width}}" for name in lanes).rstrip(), rows


def _follow(event: Event, down: set[str]) -> None:
    if event.kind in ("crash", "pause"):
        down.add(event.node)
    elif event.kind in ("restart", "resume"):
        down.discard(event.node)


def _line(event: Event, lanes: Sequence[str], width: int, down: set[str], arrives: bool) -> str:
    cells = [(":" if name in down else "|").ljust(width) for name in lanes]
    here = lanes.index(event.node) if event.node in lanes else None
    there = lanes.index(event.peer) if event.peer in lanes else None
    if here is not None:
        mark = _MARKS.get(event.kind, "o")
        if event.kind == "send" and there is not None and there != here:
            _arrow(cells, here, there, mark, width)
        else:
            cells[here] = mark.ljust(width)
    words = event.words
    if event.kind == "send" and not arrives:
        words += " (not delivered yet)"
    who = event.node or "network"
    return f"{event.at_s:9.4f} {''.join(cells)} {who} {cut(words, MAX_DESCRIPTION_CHARS)}"


def _arrow(cells: list[str], here: int, there: int, mark: str, width: int) -> None:
    """Draw an arrow in `cells` from the column `here` to the column `there`."""
    low, high = min(here, there), max(here, there)
    for lane in range(low, high):
        cells[lane] = "-" * width
    if here < there:
        cells[here] = mark + "-" * (width - 1)
        cells[there - 1] = cells[there - 1][:-1] + ">"
        cells[there] = "|".ljust(width)
    else:
        cells[there] = "|<" + "-" * (width - 2)
        cells[here] = mark.ljust(width)
