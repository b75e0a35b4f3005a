"""The base class, the simulated client and the trace queries that the checks of exercises 15.1 and 15.3 share."""

from __future__ import annotations

import dataclasses
import itertools
import math
from collections.abc import Callable, Sequence
from typing import Any

from labsupport.checks.scripted import ScriptedTrial
from labsupport.checks.trial import Nodes
from labsupport.node.codec import body
from labsupport.node.contract import Node
from labsupport.node.faults import Link, Partition
from labsupport.node.messages import RequestFailed
from labsupport.node.trace import Event, Trace
from labsupport.sim.scripted import Interference, Packet
from labsupport.sim.scripted_faults import (
    ABSENCE_FACTOR,
    CRASHES,
    MAX_EXTRA_DELAY_S,
    NETWORK_FAULTS,
    Action,
    FaultInjector,
    Plan,
    generate,
)
from labsupport.sim.swarm import some_of
from labsupport.sim.world import World

CLIENT = "client"
# With constant delays, a run repeats the timing of an earlier run up to its first fault.
NODE_LINK = Link(delay_ms=10, least_ms=0, distribution="constant")
CLIENT_LINK = Link(delay_ms=1, least_ms=0, distribution="constant")
FAULT_DELAY_S = 0.001  # A fault that should follow an event directly begins this much later.
QUERY_TIMEOUT_S = 0.05  # The client retries its queries, because a handler that saves can be made to crash.
MAX_CRASH_POINTS = 80  # This bounds the work for an answer that saves on every tick of a timer.
MOMENTS = {"a message": lambda packet: packet.sender != CLIENT}


class Injector(FaultInjector):
    """Adds an action after which no earlier action can still begin a fault."""

    def disarm(self, server: str, action: Action, generator: object) -> str:
        """Cancel the faults that still wait for a message or a save."""
        self._aimed.clear()
        self.world.cancel_crashes_at_saves()
        return "no more faults begin"


class TransactionTrial(ScriptedTrial):
    """A trial whose test cases may consist of many short simulations."""

    confirms_limits = True
    link = NODE_LINK
    simulations = 0
    _delay: Interference | None = None

    def play(self, nodes: Nodes, for_s: float, *args: Any, actions: Plan = (), **kwargs: Any) -> World:
        """Run a simulation as `Trial.play` does, and also perform the faults `actions`."""
        self.simulations += 1
        super().play(nodes, 0.0, *args, **kwargs)
        if self._delay is not None:
            self.world.interferences.append(self._delay)
        if actions:
            Injector(self.world, moments=MOMENTS).schedule(actions)
        self.go_on(for_s)
        return self.world

    def random_plan(self, start_times_s: Sequence[float]) -> tuple[list[Action], float]:
        """Return random faults, mostly soon after one of these times, and the time by which all have ended."""
        plan = generate(self.random, some_of(self.random, NETWORK_FAULTS | CRASHES), 1.0, moments=list(MOMENTS))
        stretch = self.random.choice([1, 1, 5])
        actions = [
            dataclasses.replace(
                action,
                at_s=self.random.choice(start_times_s) + action.at_s * self.random.choice([0.0, 0.08, 0.08, 4.0]),
                duration_s=round(stretch * action.duration_s, 3),
            )
            for action in self.random.sample(plan, self.random.choice([1, 3, 6, 10]))
        ]
        last_s = max(action.at_s for action in actions) + 1.0
        longest_s = max(action.duration_s * (ABSENCE_FACTOR if action.kind == "absence" else 1) for action in actions)
        return [*actions, self.action("disarm", last_s)], last_s + longest_s + MAX_EXTRA_DELAY_S

    def aftermath(self, at_s: float) -> list[Action]:
        """Return faults that test what the nodes remember: all restart, and old messages arrive again, within 0.5 s."""
        replays = [self.action("replay", at_s + 0.4) for _ in range(self.random.choice([0, 4]))]
        return [self.action("crash_all", at_s), *replays]

    def action(self, kind: str, at_s: float) -> Action:
        """Return a brief action of the `Injector` on a random node."""
        return Action(at_s, kind, targets_leader=False, duration_s=0.1, choice=self.random.getrandbits(32))

    def delay(self, wire_type: str, receivers: Sequence[str], *, delays_s: Sequence[float], until_s: float) -> None:
        """In the following simulations, delay the messages of one type to `receivers` that are sent before `until_s`.

        Each of these messages arrives once per delay in `delays_s`.
        """

        def selects(packet: Packet) -> bool:
            return packet.type == wire_type and packet.receiver in receivers and packet.at_s < until_s

        self._delay = Interference(description="", selects=selects, delays_s=lambda: delays_s, affects_clients=True)

    def withhold(self, wire_type: str, node: str, *, until_s: float) -> None:
        """In the following simulations, hold back the messages of one type from or to `node` until `until_s`."""

        def selects(packet: Packet) -> bool:
            return packet.type == wire_type and node in (packet.sender, packet.receiver) and packet.at_s < until_s

        self._delay = Interference(description="", selects=selects, delays_s=lambda: [until_s - self.world.now_s])

    def sample_rank(self, seed: int) -> float:
        """Prefer a case with a single simulation, because the check repeats it with a new process for each node."""
        return super().sample_rank(seed) if self.simulations == 1 else math.inf

    def crash_at_each_save(self, run_and_judge: Callable[[], None]) -> None:
        """Call `run_and_judge` repeatedly, with a crash immediately before or after a different save each time."""
        for _ in itertools.islice(self.whenever_it_dies(run_and_judge), MAX_CRASH_POINTS):
            pass
        self.dies_at = None


@dataclasses.dataclass(frozen=True, eq=False)
class Request:
    """One request of the client. With `retry`, the client resends it after each timeout until it gets a response."""

    at_s: float
    dest: str
    message: Any  # This is an instance of a `message` class, which type checkers do not see as a `Message`.
    retry: bool = False
    timeout_s: float = 1.0


def scripted_client(requests: Sequence[Request]) -> type[Node]:
    """Return a client that sends `requests` on schedule, and records each response in the trace."""

    class Client(Node):
        def on_start(self, ctx: Any) -> None:
            for index, request in enumerate(requests):
                ctx.spawn(self.submit(index, request, ctx))

        async def submit(self, index: int, request: Request, ctx: Any) -> None:
            await ctx.sleep(request.at_s)
            while True:
                try:
                    response = await ctx.rpc(request.dest, request.message, request.timeout_s)
                except TimeoutError:
                    pass
                except RequestFailed:
                    await ctx.sleep(request.timeout_s)
                else:
                    ctx.note("response", index=index, body=body(response))
                    return
                if not request.retry:
                    return

    return Client


def responses(trace: Trace, requests: Sequence[Request]) -> dict[Request, dict[str, Any]]:
    """Return the body of the response to each of the client's requests that has one."""
    return {requests[note["index"]]: note["body"] for note in trace.notes("response") if note["node"] == CLIENT}


def messages(trace: Trace, kind: str, wire_type: str, node: str = "", **fields: object) -> list[Event]:
    """Return the "send" or "deliver" events of one message type, optionally at one node and with these field values."""
    return [
        event
        for event in trace.of_kind(kind)
        if event.label == wire_type
        and node in ("", event.node)
        and all(event.fields.get(name) == value for name, value in fields.items())
    ]


def has_crashed(trace: Trace, node: str, after: Event | None = None, before: Event | None = None) -> bool:
    """Return whether `node` crashed during the run, or only between the given events."""
    period = trace.records[after.index if after else 0 : before.index if before else None]
    return any(record[1] == "crash" and record[2] == node for record in period)


def drop_incoming(node: str, nodes: Sequence[str], at_s: float, for_s: float) -> Partition:
    """Return a partition that drops the messages from the other `nodes` to `node`."""
    others = [name for name in nodes if name != node]
    return Partition([others, [node]], at_s=at_s, for_s=for_s, one_way=True)


def drop_outgoing(node: str, at_s: float, for_s: float) -> Partition:
    """Return a partition that drops the messages from `node` to the other nodes. Its clients are not affected."""
    return Partition([[node]], at_s=at_s, for_s=for_s, one_way=True)
