"""Define the simple workloads: echo, unique-ids, broadcast, g-set, g-counter, pn-counter and lin-kv."""

from __future__ import annotations

import itertools
import math
from collections.abc import Iterator
from typing import Any, ClassVar

from labsupport.checkers import convergence
from labsupport.checkers.finding import Anomaly, Finding, conclude
from labsupport.checkers.ids import unique_ids
from labsupport.checkers.linearizability import linearizable
from labsupport.checkers.values import canonical
from labsupport.node.history import Ending, History
from labsupport.workloads.replies import ANYTHING, INTEGER, LIST
from labsupport.workloads.topologies import TOPOLOGIES
from labsupport.workloads.workload import Ask, Keys, Seat, Setting, Step, Workload

WRITES_PER_KEY = 50  # The lin-kv workload replaces a key by a new one after this many writes.


class EchoWorkload(Workload):
    """Clients send strings, and each must be echoed back. A missing reply is an anomaly too."""

    name = "echo"
    idempotent = frozenset()
    replies: ClassVar = {"echo": {"echo": ANYTHING}}

    def step(self, seat: Seat) -> Step:
        return Step("echo", value=f"Please echo {self.random.randrange(128)}")

    async def talk(self, step: Step, seat: Seat, ask: Ask) -> Any:
        return (await ask({"type": "echo", "echo": step.value}))["echo"]

    def check(self, history: History, final_from: float | None = None) -> Finding:
        anomalies = []
        for op in history:
            if op.ending is not Ending.OK:
                summary = f"{op.client} sent {op.value!r} and got no echo."
                anomalies.append(Anomaly("no echo", summary, operations=(op,)))
            elif canonical(op.result) != canonical(op.value):
                summary = f"{op.client} sent {op.value!r} and got {op.result!r}."
                anomalies.append(Anomaly("wrong echo", summary, operations=(op,)))
        unknown = "" if len(history) else "No request was sent, so the result is unknown."
        good = f"all {len(history):,} echo responses matched their requests."
        return conclude("echo", anomalies, good=good, unknown=unknown)


class UniqueIdsWorkload(Workload):
    """Clients request IDs, which may be any JSON values and must all differ."""

    name = "unique-ids"
    idempotent = frozenset()
    replies: ClassVar = {"generate": {"id": ANYTHING}}

    def step(self, seat: Seat) -> Step:
        return Step("generate")

    async def talk(self, step: Step, seat: Seat, ask: Ask) -> Any:
        return (await ask({"type": "generate"}))["id"]

    def check(self, history: History, final_from: float | None = None) -> Finding:
        return unique_ids(history)


class GSetWorkload(Workload):
    """A grow-only set. Half of the steps add a new integer and half read the set. Every client ends with a read.

    Attributes:
        add_type: The message type that adds an element.
        element_field: The field of that message that holds the element.
        result_field: The field of a read's reply that holds the result.
    """

    name = "g-set"
    maps_errors = False  # Maelstrom also treats every error in this workload as indefinite.
    ends_with_reads = True
    replies: ClassVar = {"add": {}, "read": {"value": LIST}}
    add_type = "add"
    element_field = "element"
    result_field = "value"

    def __init__(self, setting: Setting) -> None:
        super().__init__(setting)
        self._numbers = itertools.count()

    def step(self, seat: Seat) -> Step:
        return Step("read") if self.random.random() < 0.5 else Step(self.add_type, value=self._next_value())

    def _next_value(self) -> int:
        """Return the next value to add."""
        return next(self._numbers)

    async def talk(self, step: Step, seat: Seat, ask: Ask) -> Any:
        if step.kind == "read":
            result = (await ask({"type": "read"}))[self.result_field]
            return [] if result is None else result
        await ask({"type": step.kind, self.element_field: step.value})

    def final_steps(self, seat: Seat) -> Iterator[Step]:
        yield Step("read")

    def check(self, history: History, final_from: float | None = None) -> Finding:
        return convergence.broadcast(history, final_from)


class BroadcastWorkload(GSetWorkload):
    """Clients broadcast values, which every node must eventually return. The nodes first receive a topology."""

    name = "broadcast"
    maps_errors = True
    replies: ClassVar = {"topology": {}, "broadcast": {}, "read": {"messages": LIST}}
    add_type = "broadcast"
    element_field = "message"
    result_field = "messages"

    def greeting(self, node: str) -> Step | None:
        return Step("topology", value=TOPOLOGIES[self.setting.topology](self.setting.nodes))

    async def talk(self, step: Step, seat: Seat, ask: Ask) -> Any:
        if step.kind != "topology":
            return await super().talk(step, seat, ask)
        await ask({"type": "topology", "topology": step.value})


class PnCounterWorkload(GSetWorkload):
    """Clients add numbers from -5 to 4 to a counter and read it. Only the final reads are checked."""

    name = "pn-counter"
    replies: ClassVar = {"add": {}, "read": {"value": INTEGER}}
    element_field = "delta"
    min_delta = -5

    def _next_value(self) -> int:
        return self.random.randrange(self.min_delta, 5)

    def check(self, history: History, final_from: float | None = None) -> Finding:
        return convergence.counter_total(history, final_from)


class GCounterWorkload(PnCounterWorkload):
    """Like pn-counter, but the counter only grows: clients add numbers from 0 to 4."""

    name = "g-counter"
    min_delta = 0


class LinKvWorkload(Workload):
    """A linearizable key-value store. Half of the steps read, and half store a new value by write or cas."""

    name = "lin-kv"
    replies: ClassVar = {"read": {"value": ANYTHING}, "write": {}, "cas": {}}

    def __init__(self, setting: Setting) -> None:
        super().__init__(setting)
        key_count = math.ceil(setting.concurrency / (2 * len(setting.nodes)))
        self._keys = Keys(self.random, key_count, WRITES_PER_KEY)
        self.timeout_s = max(10 * setting.latency_ms / 1000, 1.0)  # Clients wait for ten times the mean delay.

    def step(self, seat: Seat) -> Step:
        if self.random.random() < 0.5:
            return Step("read", self._keys.any())
        key, value = self._keys.write()
        if value == 1 or self.random.random() < 1 / 3:
            return Step("write", key, value)
        return Step("cas", key, [value - 1, value])

    async def talk(self, step: Step, seat: Seat, ask: Ask) -> Any:
        if step.kind == "read":
            return (await ask({"type": "read", "key": step.key}))["value"]
        if step.kind == "write":
            await ask({"type": "write", "key": step.key, "value": step.value})
        else:
            await ask({"type": "cas", "key": step.key, "from": step.value[0], "to": step.value[1]})
            return True

    def check(self, history: History, final_from: float | None = None) -> Finding:
        return linearizable(history)
