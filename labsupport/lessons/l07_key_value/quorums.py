"""Simulate a quorum write and a later quorum read on the least favorable network."""

from __future__ import annotations

import contextlib
from typing import Any

from labsupport.errors import LearnerError
from labsupport.node.contract import Node
from labsupport.node.faults import Crash, Faults, Link
from labsupport.node.messages import message
from labsupport.sim.world import World
from labsupport.view.cards import Card
from labsupport.view.diagrams.quorum_picture import Quorum, QuorumPicture, QuorumRun

MAX_REPLICAS = 15
RUNS = ("none down", "one down", "two down")
WRITE_LAG_S = 0.1  # Each replica stores a write this much later than its left neighbor.
READ_LAG_S = 0.002  # Each replica responds to a read this much later than its right neighbor.
POLL_INTERVAL_S = 0.01
TIMEOUT_S = 2.0


@message
class QuorumAccess:
    """A request to store `value`, or to read if it is empty. The response carries the replica's value."""

    value: str = ""


class _Replica(Node):
    value = "old"

    async def on_quorum_access(self, message: QuorumAccess, sender: str, ctx: Any) -> None:
        number = int(ctx.me.removeprefix("n"))
        await ctx.sleep(number * WRITE_LAG_S if message.value else (MAX_REPLICAS - number) * READ_LAG_S)
        self.value = message.value or self.value
        ctx.reply(message, QuorumAccess(self.value))


async def _first_responses(request: QuorumAccess, count: int, ctx: Any) -> dict[str, str]:
    """Send a request to all replicas. Return the first `count` responses, or fewer after a timeout."""
    responses: list[tuple[str, str]] = []

    async def call(replica: str) -> None:
        with contextlib.suppress(TimeoutError):
            response = await ctx.rpc(replica, request, timeout_s=TIMEOUT_S)
            responses.append((replica, response.value))

    for replica in ctx.peers:
        ctx.spawn(call(replica))
    deadline_s = ctx.now() + TIMEOUT_S
    while len(responses) < count and ctx.now() < deadline_s:
        await ctx.sleep(POLL_INTERVAL_S)
    return dict(responses[:count])


def _simulate(n: int, r: int, w: int, crashes: int) -> QuorumRun:
    responses: dict[str, dict[str, str]] = {}

    class Coordinator(Node):
        async def on_start(self, ctx: Any) -> None:
            responses["write"] = await _first_responses(QuorumAccess("new"), w, ctx)
            await ctx.sleep(2 * POLL_INTERVAL_S)  # The replicas restart and crash in this gap.
            responses["read"] = await _first_responses(QuorumAccess(), r, ctx)

    replicas = [f"n{number}" for number in range(1, n + 1)]
    plan = [Crash(name, at_s=0.01, restart_after_s=None) for name in replicas[::-1][:crashes]]
    faults = Faults(plan=plan, client_link=Link(delay_ms=1, distribution="constant"))
    world = World(_Replica, nodes=n, clients={"coordinator": Coordinator}, faults=faults)

    def finish(operation: str) -> Quorum:
        if operation not in responses:
            world.run()
        return Quorum(list(responses[operation]), down=[name for name in replicas if world[name] is None])

    world.run(until_s=w * WRITE_LAG_S + 2 * POLL_INTERVAL_S)  # A write that can succeed has just done so.
    write = finish("write")
    values = {name: getattr(world[name], "value", _Replica.value) for name in replicas}
    if len(write.members) < w:
        return QuorumRun(values, write, Quorum([], down=[]), "write timed out")
    for name in write.down:
        world.restart(name)
    for name in replicas[:crashes]:
        world.crash(name)
    read = finish("read")
    if len(read.members) < r:
        return QuorumRun(values, write, read, "read timed out")
    return QuorumRun(values, write, read, "fresh read" if "new" in responses["read"].values() else "stale read")


def write_then_read(n: int, r: int, w: int) -> tuple[Card, dict[str, int]]:
    """Simulate a write and a read that follows its acknowledgement, with no, one and two replicas down.

    The write reaches the replicas from left to right, and the read from right to left, so the two quorums overlap only
    if they must. The rightmost replicas are down during the write, and the leftmost during the read.

    Args:
        n: The number of replicas.
        r, w: The number of responses for which the read and the write wait.

    Returns:
        A picture of the three runs, and the counts of their results, as `Sliders` takes them.

    Raises:
        LearnerError: A number is not between 1 and 15.

    >>> from labsupport.lessons.l07_key_value.quorums import write_then_read
    >>> picture, readings = write_then_read(n=3, r=2, w=2)
    >>> readings
    {'fresh reads': 2, 'stale reads': 0}
    """
    for name, value in {"n": n, "r": r, "w": w}.items():
        if not isinstance(value, int) or not 1 <= value <= MAX_REPLICAS:
            raise LearnerError(f"{name}={value!r} is not valid.", do=f"pass a whole number from 1 to {MAX_REPLICAS}")
    runs = {name: _simulate(n, r, w, crashes) for crashes, name in enumerate(RUNS)}
    results = [run.result for run in runs.values()]
    return QuorumPicture(runs, r, w), {f"{result}s": results.count(result) for result in ("fresh read", "stale read")}
