"""Define the kafka workload: one append-only log per key, which clients poll and whose offsets they commit."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, ClassVar

from labsupport.checkers.finding import Finding
from labsupport.checkers.kafka import partitioned_log
from labsupport.node.history import Ending, History
from labsupport.workloads.replies import INTEGER, MESSAGES, OFFSETS
from labsupport.workloads.workload import Ask, Attempt, Seat, Setting, Step, Workload

ASSIGN_PROBABILITY = 1 / 16  # Jepsen reassigns keys in 1 of 64 steps, which is too rare for a lesson's short runs.
CRASH_PROBABILITY = 1 / 500  # A simulated client crash makes the client forget its keys and offsets.
BEGINNING = "beginning"  # With this key, an "assign" step starts at offset 0, and a "poll" step does not commit.


class KafkaWorkload(Workload):
    """Clients send messages, assign keys to themselves and poll them. At the end, each client polls all logs.

    After an assignment, a client resumes each key at its own position, or else at the committed offset, or else at 0.
    It commits the offsets that it has polled. If the commit fails, the poll counts as unsuccessful and the client polls
    the same messages again. Otherwise the checker would report a skip although the node is correct.

    The client keeps its positions in `seat.memory["next"]`, which maps each assigned key to the next offset to poll.

    A plan can contain two more kinds of step: "commit" commits the given offsets, and "committed" lists the committed
    offsets of the given keys.
    """

    name = "kafka"
    idempotent = frozenset({"assign"})
    ends_with_reads = True
    final_pause_s = 0.2
    final_limit_s = 10.0
    replies: ClassVar = {
        "send": {"offset": INTEGER},
        "poll": {"msgs": MESSAGES},
        "commit_offsets": {},
        "list_committed_offsets": {"offsets": OFFSETS},
    }

    def __init__(self, setting: Setting) -> None:
        super().__init__(setting)
        self._highest_offsets: dict[str, int] = {}  # This is each key's highest offset in any reply.
        self._unpolled_offsets: dict[str, int] = {}  # These are the highest offsets not yet polled.

    def step(self, seat: Seat) -> Step:
        roll = self.random.random()
        if roll < CRASH_PROBABILITY:
            seat.memory.clear()
        if roll < CRASH_PROBABILITY + ASSIGN_PROBABILITY:
            return self._assign_step()
        if self.random.random() < 0.5:
            key, value = self._keys.write()
            return Step("send", str(key), value)
        return Step("poll") if seat.memory.get("next") else self._assign_step()

    def _assign_step(self) -> Step:
        """Return a step that assigns a random key, and sometimes also all keys with unpolled messages."""
        keys = [str(self._keys.any())]
        if self.random.random() < 1 / 3:
            keys = sorted({*keys, *self._unpolled_offsets})
        return Step("assign", value=keys)

    async def talk(self, step: Step, seat: Seat, ask: Ask) -> Any:
        positions = seat.memory.setdefault("next", {})
        if step.kind == "send":
            return (await ask({"type": "send", "key": step.key, "msg": step.value}))["offset"]
        if step.kind == "poll":
            messages = (await ask({"type": "poll", "offsets": dict(positions)}))["msgs"]
            polled = {key: pairs or [] for key, pairs in messages.items()}
            highest = {key: max(offset for offset, _ in pairs) for key, pairs in polled.items() if pairs}
            if highest and step.key != BEGINNING:
                await ask({"type": "commit_offsets", "offsets": highest})
            for key, offset in highest.items():
                positions[key] = max(positions.get(key, 0), offset + 1)
            return polled
        if step.kind == "commit":
            await ask({"type": "commit_offsets", "offsets": step.value})
            return None
        if step.kind == "committed":
            return (await ask({"type": "list_committed_offsets", "keys": step.value}))["offsets"]
        # The only remaining kind of step is "assign".
        if step.key == BEGINNING:
            seat.memory["next"] = dict.fromkeys(step.value, 0)
        else:
            committed = (await ask({"type": "list_committed_offsets", "keys": step.value}))["offsets"]
            seat.memory["next"] = {key: positions.get(key, committed.get(key, 0)) for key in step.value}

    def heard(self, step: Step, attempt: Attempt) -> None:
        if attempt.ending is not Ending.OK:
            return
        if step.kind == "send":
            self._record_offset(step.key, attempt.result)
        elif step.kind == "poll":
            for key, pairs in attempt.result.items():
                for offset, _ in pairs:
                    self._record_offset(key, offset)
                    if offset >= self._unpolled_offsets.get(key, offset):
                        self._unpolled_offsets.pop(key, None)

    def _record_offset(self, key: str, offset: int) -> None:
        if offset > self._highest_offsets.get(key, -1):
            self._highest_offsets[key] = offset
            self._unpolled_offsets[key] = offset

    def final_steps(self, seat: Seat) -> Iterator[Step]:
        """Yield steps that poll every key from offset 0 until the client has reached the highest known offsets."""
        remaining = dict(self._highest_offsets)
        seat.memory.clear()
        while remaining:
            if "next" not in seat.memory:
                yield Step("assign", BEGINNING, sorted(self._highest_offsets))
            yield Step("poll")
            positions = seat.memory.get("next", {})
            remaining = {key: offset for key, offset in remaining.items() if positions.get(key, 0) <= offset}

    def check(self, history: History, final_from: float | None = None) -> Finding:
        return partitioned_log(history, final_from)
