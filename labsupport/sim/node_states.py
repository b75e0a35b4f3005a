"""Cache the state transitions of individual nodes for the exhaustive search.

Each step affects one node, and its outcome depends only on the steps that this node has taken before. Thousands of
cluster states are therefore combinations of a few hundred node states. Each transition is executed once, in a world
without properties, and its result is reused.
"""

from __future__ import annotations

import dataclasses
import functools
import re
from collections.abc import Iterable, Sequence

from labsupport.node.runner import Host
from labsupport.sim import state
from labsupport.sim.steps import RunStep, Steps

# This pair holds a step that a node has taken, and the message that the step delivered (None if there was none).
Lived = tuple[RunStep, tuple | None]


@dataclasses.dataclass(frozen=True, eq=False)
class Life:
    """A summary of one node's state after a sequence of steps.

    Args:
        name: The node's name.
        lived: The steps that the node has taken.
        text: A canonical serialization of everything that can affect the node's future behavior.
        face: `text` with the node names removed.
        timers: The names of its running timers.
        waits: The (request ID, destination) of each pending request or sleep. The destination of a sleep is "".
        timeless: Whether the node has never read its clock, so that the timing of its steps is irrelevant.
        sent: The messages that it sent in the latest transition.
        heard: The names of the events in that transition, to match against `Property.hears`.
    """

    name: str
    lived: tuple[Lived, ...]
    text: str
    face: str
    timers: tuple[str, ...]
    waits: tuple[tuple[int, str], ...]
    timeless: bool
    sent: tuple[tuple, ...]
    heard: frozenset[str]

    @classmethod
    def of(
        cls, host: Host, lived: tuple[Lived, ...], sent: Iterable[tuple] = (), heard: frozenset[str] = frozenset()
    ) -> Life:
        """Return a summary of the current state of the node on `host`."""
        text, waits = state.of_host(host), tuple((wait.wait_id, wait.wait_peer) for wait in host.waits.values())
        face, timers = nameless(text, host.name), tuple(host.timers)
        return cls(host.name, lived, text, face, timers, waits, not host.saw_clock, tuple(sent), heard)

    def awaits(self, envelope: tuple) -> bool:
        """Return whether delivering the message `envelope` to this node can have an effect. A response has no effect if
        the node is no longer waiting for it.
        """
        return envelope[6] is None or any(envelope[6] == token for token, _ in self.waits)


class Lives:
    """A cache that maps a node's state and a step to the node's next state, for the exhaustive search.

    Args:
        world: A new `Steps` simulation. The cache uses it to compute transitions, so no other code may use it.
    """

    def __init__(self, world: Steps) -> None:
        self._world = world
        self.newborn: dict[str, Life] = {}  # This holds each node's state before its first step.
        # Disable the `Property` checks. The cache simulates one node at a time, so checks that compare several nodes
        # would give wrong results.
        world.properties = []
        world.node_inspectors = []
        self._known: dict[tuple, Life | None] = {}

    def after(self, life: Life, steps: Sequence[RunStep], envelope: tuple | None) -> Life | None:
        """Return the state that a node reaches from the state `life` by taking `steps`. Return None if that state
        cannot be cached, because the node reads its clock or raises an exception.

        Args:
            life: The node's state before the steps.
            steps: One step, followed by any steps that always come with it, such as the restart after a crash.
            envelope: The message that the first step delivers, if any.
        """
        if not life.timeless:
            return None
        first = steps[0]
        what = first.detail if envelope is None else (envelope[1], envelope[3], repr(envelope[4]), *envelope[5:])
        key = (life, first.kind, what)
        if key not in self._known:
            self._known[key] = self._tried(life, steps, envelope)
        return self._known[key]

    def _tried(self, life: Life, steps: Sequence[RunStep], envelope: tuple | None) -> Life | None:
        world, host = self._world, self._world.hosts[life.name]
        world._silence(host)
        host.begin()
        host.random.seed(f"{world.seed}/node/{life.name}")
        world._guarded(host, lambda: world._start(host))
        for step, delivered in life.lived:
            self._do(step, delivered)
        world.records.clear()
        sent = [new for step in steps for new in self._do(step, envelope)]
        if world.violation is not None:
            world.violation = None
            return None
        lived = (*life.lived, *((step, envelope) for step in steps))
        after = Life.of(host, lived, sent, heard_in(world.records))
        return after if after.timeless else None

    def _do(self, step: RunStep, envelope: tuple | None) -> list[tuple]:
        """Execute a step, and return the envelopes of the messages that the node sent during it."""
        world = self._world
        world.pending = {} if envelope is None else {envelope[0]: envelope}
        world.do(step)
        return list(world.pending.values())


def heard_in(records: Sequence[tuple]) -> frozenset[str]:
    """Return the names of the events in `records`, in the form that `Property.hears` uses. A `ctx.note` event has the
    name that the node gave it. Any other event is named by its kind, such as "send".
    """
    return frozenset(detail[0] if kind == "note" else kind for _, kind, _, detail in records)


_NAME = re.compile(r"\b[nc]\d+\b")


@functools.lru_cache(maxsize=10_000)  # Caching helps, because the same messages occur in many states.
def nameless(text: str, me: str) -> str:
    """Replace the node name `me` in `text` with "me", and every other node or client name with "?"."""
    return _NAME.sub(lambda name: "me" if name[0] == me else "?", text)
