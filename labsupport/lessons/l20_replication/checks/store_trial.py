"""Provide the steps from which the checks of the three stores (20.2 to 20.4) build their test cases.

The messages between servers are the learner's own, so a case selects them only by sender, receiver and time, and judges
the results that clients receive. A directed case adds one fault to what the earlier cases have shown to work, and names
a misconception for the one anomaly that this fault provokes. Random cases name none.
"""

from __future__ import annotations

import functools
import itertools
import random
from collections.abc import Callable, Mapping, Sequence
from typing import ClassVar

from labsupport.checks.run import Named
from labsupport.checks.scripted import ScriptedTrial
from labsupport.lessons.l20_replication.checks.clients import CROWD, NAMES, Clients, Request
from labsupport.lessons.l20_replication.contract import Command
from labsupport.node.contract import Node
from labsupport.node.faults import Link, Planned
from labsupport.node.runner import SECOND
from labsupport.node.trace import Event
from labsupport.sim.evidence import Deadline, Last
from labsupport.sim.scripted import BrokenInvariant, Interference, Packet, ScriptedWorld, StandIn
from labsupport.sim.scripted_faults import NETWORK_FAULTS, Action, FaultInjector, generate
from labsupport.sim.swarm import some_of

DEADLINE_S = 3.0  # The statements allow this long for a command once the servers that it needs are connected.
HOP_S = 0.003
CLIENT_HOP_S = 0.001
MAX_REPLAYED = 60
ISOLATION_S = 25.0
LONG_PAUSE_S = 600.0
PROGRESS_REQUIREMENT = "progress"
TRICKLED_MESSAGES = 12
AIM = "a message between servers"
RETRY_CASE = "a client retries, and old commands arrive again"
LATE_RETRY_CASE = "a client retries after many other clients and a long outage"
RANDOM_CASE = "random requests and faults, and then progress"


def constant_link(delay_s: float) -> Link:
    """Return a link that delivers messages in order."""
    return Link(delay_ms=1000 * delay_s, distribution="constant", least_ms=0.0)


class StoreFaults(FaultInjector):
    """Adds the faults between clients and servers."""

    def __init__(self, world: ScriptedWorld, leader: Callable[[], str]) -> None:
        def is_between_servers(packet: Packet) -> bool:
            return world.hosts[packet.receiver].kind is not StandIn

        super().__init__(world, leader, moments={AIM: is_between_servers})

    def lose_results(self, server: str, action: Action, generator: random.Random) -> str:
        """Drop all results, so that clients retry commands that have taken effect."""
        fault = self.world.drop(
            what="the results", selects=lambda packet: packet.receiver in NAMES, affects_clients=True
        )
        return self._lift_later(fault, action)

    def replay_commands(self, server: str, action: Action, generator: random.Random) -> str:
        """Deliver late duplicates of commands."""
        commands = [packet for packet in self.world.packets.values() if packet.sender in NAMES]
        self.world.redeliver(what="earlier commands", packets=generator.sample(commands, min(len(commands), 5)))
        return "earlier commands arrive again"


class StoreTrial(ScriptedTrial):
    """The base class of the checks whose clients send `Command` messages.

    Attributes:
        context_s: How long before the operations in question the evidence begins.
        is_chaotic: Whether random faults are under way, during which clients may address the wrong server.
        client_names: The clients of the next simulation.
    """

    confirms_limits = True
    storm_requirement = PROGRESS_REQUIREMENT
    time_limit_s = DEADLINE_S
    link = constant_link(HOP_S)
    context_s: ClassVar[float] = 0.0
    is_chaotic = False
    client_names = NAMES

    def route(self, request: Request) -> str:
        """Return the server to which a client sends its next attempt."""
        raise NotImplementedError

    def start(self) -> None:
        """Create a simulation with the usual servers, and wait until they are ready."""
        raise NotImplementedError

    def create(self, nodes: Mapping[str, type[Node]], *plan: Planned) -> None:
        """Create the simulation and its clients."""
        clients = dict.fromkeys(self.client_names, StandIn)
        self.play(nodes, 0.0, *plan, clients=clients, client_link=constant_link(CLIENT_HOP_S))
        self.clients = Clients(self.world, self.route)

    # Waiting

    def await_held(self, fault: Interference) -> bool:
        """Simulate until a fault holds a message. A design may send only when a timer fires."""
        return self.reach("a message is in transit", lambda: fault.held)

    def await_message(self, sender: str, receiver: str, since_s: float) -> bool:
        """Simulate until one server has sent another a message since a given time."""
        return self.reach(
            f"{sender} contacts {receiver}",
            lambda: any(packet.at_s >= since_s for packet in self.messages([sender], [receiver])),
        )

    def is_answered(self, request: Request, timeout_s: float | None = None) -> bool:
        return self.wait_until(lambda: request.result is not None, timeout_s)

    # Requests

    def attempt(self, op: str, key: str = "x", *, to: str = "", wait_s: float = 0.25) -> Request:
        """Send a command once. The servers need not answer it before `finish`."""
        request = self.clients.submit(op, key, to=to, retries=False)
        self.is_answered(request, wait_s)
        return request

    def complete(self, op: str, key: str = "x", *, to: str = "", client: str = "") -> Request:
        """Send a command, and require its result."""
        request = self.clients.submit(op, key, to=to, client=client)
        self.is_answered(request)
        self.require_result(request)
        return request

    def require_result(self, request: Request, misconception: Named = "") -> None:
        """Fail the answer if a request whose deadline has passed has no result."""
        if request.result is not None:
            return
        server = self.messages([request.client], list(self.world.hosts))[-1].receiver
        self.must(
            False,
            misconception=misconception,
            sentence=f"{request} had no result from {server} after {DEADLINE_S:g} s of retries, although the servers "
            "that it needs were running and connected",
            show=self.since(request.called_s),
            about=[Last("send", request.client), Deadline()],
            requirement=PROGRESS_REQUIREMENT,
        )

    def append_without_result(self) -> None:
        """Send an append and lose its result. The client retries in `finish`."""
        fault = self.world.drop(
            what="the results", selects=lambda packet: packet.receiver in NAMES, affects_clients=True
        )
        request = self.attempt("append")
        self.reach(
            "an append takes effect, and its result is lost",
            lambda: any(
                packet.fields.get("seq") == request.seq
                for packet in self.messages(self.world.servers, [request.client])
            ),
        )
        self.world.lift(fault)

    def finish(self) -> None:
        """Let every waiting client retry at the right server, require the results, and read every key."""
        waiting = list(self.clients.pending.values())
        for request in waiting:
            request.to = ""
            request.retries = True
        self.wait_until(lambda: all(request.result is not None for request in waiting))
        for request in waiting:
            self.require_result(request)
        for key in sorted(self.clients.keys):
            self.complete("get", key)

    def start_workload(self, duration_s: float) -> None:
        """Schedule random requests. The seed chooses the keys, the letters, the concurrency and the share of gets."""
        keys = ("x", "", "y")[: self.random.choice((1, 1, 2, 3))]
        concurrency = self.random.randint(2, 5)
        get_share = self.random.choice((0.25, 0.5, 0.75))
        if self.random.random() < 0.3:
            self.clients.letters = itertools.cycle("aab")

        def submit() -> None:
            if len(self.clients.pending) < concurrency:
                self.clients.submit("get" if self.random.random() < get_share else "append", self.random.choice(keys))

        at_s = 0.0
        while at_s < duration_s:
            self.world.later(at_s, submit)
            at_s += self.random.uniform(0.0, self.random.choice((0.004, 0.2)))

    # Shared cases

    def play_retries(self) -> None:
        """Retry an append whose result was lost, and then deliver all earlier commands again."""
        self.start()
        self.complete("append")
        self.complete("get")
        with self.blaming("applies_twice", "surplus"):
            self.append_without_result()
            self.finish()
            self.duplicate(self.messages(NAMES, self.world.servers))
            self.wait(0.1)  # A duplicate append may have to pass several servers before a get can see it.
            self.finish()

    def play_late_retry(self) -> None:
        """Retry an append that a session table with a size limit or an expiry time has forgotten."""
        self.client_names = NAMES + CROWD
        self.start()
        self.append_without_result()
        for client in CROWD:
            self.complete("append", "y", client=client)
        self.long_outage()
        self.complete("append", "y")
        self.finish()

    def fill_store(self) -> None:
        """Create more keys and sessions than a typical chunk of a state transfer holds."""
        for client in CROWD:
            self.complete("append", f"k{client[1:]}", client=client)

    def audit_store(self, server: str) -> None:
        """Read what `fill_store` has written. Half of the appends are retried first, which tests their sessions."""
        for packet in self.messages(CROWD[1::2], list(self.world.hosts)):
            self.world.send(packet.sender, server, Command(**packet.fields))
        self.finish()

    def trickle(self, sender: str, receiver: str, is_complete: Callable[[], object], *, loses: int | None) -> int:
        """Let a transfer advance message by message, until the servers treat it as complete.

        A repetition shares the fate of the original message. If the transfer stays incomplete, the fault ends.

        Args:
            sender, receiver: The ends of the link.
            is_complete: Gives the servers time to act, and returns whether they treat the transfer as complete.
            loses: The position of the only message to lose, or None to lose all from a growing position on.

        Returns:
            The number of different messages that the sender has sent.
        """
        positions: dict[str, int] = {}
        admitted = 1

        def is_lost(packet: Packet) -> bool:
            if (packet.sender, packet.receiver) != (sender, receiver):
                return False
            position = positions.setdefault(repr(packet), len(positions))
            return position >= admitted if loses is None else position == loses

        fault = self.world.drop(what=f"a part of the messages from {sender} to {receiver}", selects=is_lost)
        self.reach("the transfer begins", lambda: positions)
        while not is_complete():
            admitted += 1
            if loses is not None or admitted > TRICKLED_MESSAGES:
                self.world.lift(fault)
                break
        return len(positions)

    # Faults

    def block(self, senders: Sequence[str], receivers: Sequence[str], *, hold: bool = False) -> Interference:
        """Drop or hold the messages from some servers to others."""
        start = self.world.hold if hold else self.world.drop
        what = f"the messages from {', '.join(senders)} to {', '.join(receivers)}"
        return start(what, lambda packet: packet.sender in senders and packet.receiver in receivers)

    def messages(self, senders: Sequence[str], receivers: Sequence[str]) -> list[Packet]:
        """Return the messages that some nodes have sent to others so far."""
        return [one for one in self.world.packets.values() if one.sender in senders and one.receiver in receivers]

    def duplicate(self, packets: Sequence[Packet]) -> None:
        """Deliver late duplicates of messages, the oldest last."""
        self.world.redeliver(what="earlier messages", packets=reversed(packets[:MAX_REPLAYED]))
        self.wait(CLIENT_HOP_S)

    def distinct_messages(self, senders: Sequence[str], receivers: Sequence[str]) -> list[Packet]:
        """Return the `messages` without their repetitions, which make up most of a long run."""
        return list({(repr(one), one.in_reply_to): one for one in self.messages(senders, receivers)}.values())

    def repeat(self, packets: Sequence[Packet]) -> None:
        """Deliver late duplicates of messages in their original order, and let the responses to them arrive."""
        self.world.redeliver(what="earlier messages", packets=packets)
        self.wait(3 * HOP_S)

    def intercept(self, senders: Sequence[str], receivers: Sequence[str], duration_s: float) -> list[Packet]:
        """Return the messages that some servers send to others from now on, instead of delivering them."""
        fault = self.block(senders, receivers, hold=True)
        self.wait(duration_s)
        held = fault.held
        fault.held = []
        self.world.lift(fault)
        return held

    def reorder(self) -> Interference:
        """Give each message between servers a random delay."""
        return self.world.interfere(
            description="reorders messages", selects=lambda packet: True, link=Link(delay_ms=8.0)
        )

    def long_outage(self, running: str = "") -> None:
        """Outlast the servers' timeouts by pausing them, which costs no events.

        The server `running` first runs in isolation, so that it also exceeds a limit on its number of attempts.
        """
        servers = [name for name in self.world.servers if self.world.hosts[name].kind is not StandIn]
        self.clients.quiet_until_s = self.world.now_s + LONG_PAUSE_S
        fault = self.world.drop(what="all messages between servers", selects=lambda packet: True)
        for server in servers:
            self.world.later(ISOLATION_S if server == running else 0.0, functools.partial(self.world.pause, server))
        self.wait(LONG_PAUSE_S)
        self.world.lift(fault)
        for server in servers:
            self.world.resume(server)
        self.wait(0.3)

    def run_chaos(self, injector: StoreFaults, own_faults: Mapping[str, int], duration_s: float) -> None:
        """Run a random workload under a random selection of faults, and then end the faults."""
        network = some_of(self.random, NETWORK_FAULTS | {"lose_results": 2, "replay_commands": 2})
        # Under too many network faults, no command would get far enough to expose a mistake.
        plan = generate(self.random, network, duration_s)[:: self.random.choice((2, 3, 6))]
        injector.schedule([*plan, *generate(self.random, some_of(self.random, own_faults), duration_s, moments=[AIM])])
        if self.random.random() < 0.6:
            links = [(sender, receiver) for sender in self.world.servers for receiver in self.world.servers]
            slow = self.random.sample(links, len(links) // 2)
            self.world.interfere(
                description="",
                selects=lambda packet: (packet.sender, packet.receiver) in slow,
                link=Link(delay_ms=12.0),
            )
        self.is_chaotic = True
        self.start_workload(duration_s)
        self.wait(duration_s)
        self.is_chaotic = False
        injector.end_faults()

    # Verdicts

    def since(self, start_s: float) -> Callable[[Event], bool]:
        """Return a predicate that selects the evidence from a time on, without the periodic announcements."""
        start_s -= self.context_s
        # The network's last remarks before that time tell the current configuration and faults.
        remarks = [
            index
            for index, (at_us, kind, node, _) in enumerate(self.world.records)
            if kind == "note" and not node and at_us < start_s * SECOND
        ]

        def is_relevant(event: Event) -> bool:
            if event.at_s < start_s:
                return event.index in remarks[-2:]
            if event.kind in ("deliver", "lose"):
                return event.fields.get("type") not in ("view_ping", "view", "chain")
            return event.kind in ("crash", "restart") or (event.kind == "note" and not event.node)

        return is_relevant

    def select_evidence(self, broken: BrokenInvariant) -> Callable[[Event], bool]:
        return self.since(broken.since_s) if broken.kind else super().select_evidence(broken)

    def complete_failure(self, broken: BrokenInvariant) -> None:
        """Cite the requirement that a repeated append breaks.

        Any other anomaly cites its test case, so each case names the safety requirement that its faults endanger.
        """
        if broken.kind == "surplus":
            broken.requirement = "exactly once"
