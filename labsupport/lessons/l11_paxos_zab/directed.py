"""A simulated cluster that is led through a scene: clients ask when it says so, and messages wait on their way.

A network may hold up any message for any time. So whatever is shown in such a scene can happen, only not often: two
proposers have to meet at the right moment. Here a situation makes the moment, and some twenty events tell the story.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any, ClassVar

from labsupport.checks.run import situation
from labsupport.checks.trial import Trial, names_of
from labsupport.node.contract import Node
from labsupport.node.faults import Link, Partition
from labsupport.node.letters import letter
from labsupport.node.messages import Message, RequestFailed
from labsupport.node.runner import SECOND, Host
from labsupport.node.trace import Event
from labsupport.sim.core import CrashNow
from labsupport.sim.world import World

PATIENCE_S = 60.0  # of a client; what a situation waits for is over long before
NEWS, NEWS_S = "chosen", 1.0  # by which a node tells others of a value, and how late that comes
MOMENT_S = 0.001  # after so much time a situation looks again, and later less often
CLIENT_LINK = Link(delay_ms=0.9, least_ms=0.0, distribution="constant")  # a client is told before other nodes are
LINKS = {
    "steady": Link(delay_ms=1.0, least_ms=0.0, distribution="constant"),
    "slow": Link(delay_ms=20.0, least_ms=0.0, distribution="constant"),
    "doubled": Link(delay_ms=1.0, least_ms=0.0, distribution="constant", duplicate=1.0),
    "uneven": Link(delay_ms=5.0, least_ms=10.0),
    "bad": Link(delay_ms=8.0, loss=0.1, duplicate=0.1, straggle=0.1),
}
PEOPLE = ("ann", "bob", "cleo", "dora", "emil", "finn", "gina", "hans", "ines", "jack", "kira", "lars")
LAST = 18  # events of a wait without an end
CLIENT, ELECTION = "client", "election"  # they may ask again and again


def scene(title: str, steps: str) -> Callable[[Any], None]:
    """A situation that is told in steps, "begin 3; crash n3": methods of the trial or of its world, with their words.

    A way of messages is written as type:sender:receiver (see `hold`), and "-" is no misconception.
    """

    def play(trial: Any) -> None:
        for step in steps.split(";"):
            verb, *words = step.split()
            actor = trial if hasattr(trial, verb) else trial.world
            getattr(actor, verb)(*("" if word == "-" else word for word in words))

    return situation(title)(play)


class Person(Node):
    """A client that asks what it is told to."""


class HoldingWorld(World):
    """A world in which some messages stay on their way.

    Attributes:
        holds: tells whether a message has to wait, by its envelope (see `labsupport.node.trace`).
        held: the envelopes of those that wait, oldest first.
        arrived: the numbers of those that have arrived, perhaps not for the last time.
        answers: what clients were told, by their names, in the order of the answers.
        doomed: a node, and whether it dies "before" or "after" its next save.
        no_news: types of messages by which nodes come to an answer. What they tell others only since there is one
            comes late: it would hide many a mistake. If there are none, nothing does.
    """

    def __init__(self, *kinds: Any, **more: Any) -> None:
        self.holds: Callable[[tuple], bool] = lambda envelope: False
        self.held: list[tuple] = []
        self.arrived: set[int] = set()
        self.answers: dict[str, Any] = {}
        self.doomed = "", ""
        self.no_news: set[str] = set()
        super().__init__(*kinds, **more)

    def _arrive(self, host: Host, envelope: tuple) -> int:
        _, source, _, kind, _, _, in_reply_to = envelope
        if self.holds(envelope):
            self.held.append(envelope)
            return 0
        self.arrived.add(envelope[0])
        if self.no_news and not self.answers and kind.wire_type != NEWS:
            self.no_news.add(kind.wire_type)
        is_news = self.no_news and in_reply_to is None and kind.wire_type not in self.no_news
        if is_news and not host.client and source != host.name and (source, host.name) not in self.cuts:
            self._at(self.now_us + int(NEWS_S * SECOND), super()._arrive, host, envelope)
            return 0
        return super()._arrive(host, envelope)

    def let_go(self) -> None:
        """Let every message arrive that need not wait any more; the others go on waiting."""
        held, self.held = self.held, []
        for envelope in held:
            self._at(self.now_us, self._arrive, self.hosts[envelope[2]], envelope)

    def reboot(self, *names: str) -> None:
        """Let nodes crash, and start again at once; "n1:before" and "n1:after" mean the next save of n1."""
        for name, _, side in (name.partition(":") for name in names):
            self.doomed = name, side
            if not side:
                self.crash(name)
                self._at(self.now_us, self._start_due, self.hosts[name], "restart")

    def _at_save(self, host: Host, side: str) -> None:
        if (host.name, side) == self.doomed:
            self.crash(host.name, side)
            self.reboot(host.name)
            raise CrashNow
        super()._at_save(host, side)

    def ask(self, person: str, node: str, question: Message) -> None:
        """Let a client ask a node now."""
        self._at(self.now_us, self._begin_to_ask, self.hosts[person], (node, question))

    def _begin_to_ask(self, host: Host, asked: tuple[str, Message]) -> int:
        self._go_on(host, self._wait_for_answer(host.ctx, *asked), "")
        return 1

    async def _wait_for_answer(self, ctx: Any, node: str, question: Message) -> None:
        number = ctx.call(question.wire_type, None, next(iter(question._pack()), None))
        try:
            answer = await ctx.rpc(node, question, PATIENCE_S)
        except (TimeoutError, RequestFailed):
            ctx.gave_up(number)
        else:
            self.answers[ctx.me] = next(iter(answer._pack()), None)
            ctx.returned(number, next(iter(answer._pack()), answer.wire_type))  # "ok" says more than None


class DirectedTrial(Trial):
    """A trial whose situations say what happens one after the other."""

    makes = HoldingWorld
    no_news: ClassVar[tuple[str, ...]] = ()
    world: HoldingWorld

    def begin(self, nodes: str = "3", link: str = "steady", **faults: Any) -> None:
        """Start so many nodes, with one of the `LINKS` between them; nobody asks anything yet."""
        self.nodes = names_of(int(nodes))
        self.asked: dict[str, Any] = {}  # by whom, about what
        faults |= {"link": LINKS[link], "client_link": CLIENT_LINK}
        self.play(self.nodes, MOMENT_S, clients=dict.fromkeys((*PEOPLE, CLIENT, ELECTION), Person), **faults)
        self.world.no_news = {*self.no_news}

    def asks(self, node: str, what: str, by: str = "", **fields: Any) -> str:
        """Let a client ask a node, the next of `PEOPLE` if none is named; her name."""
        person = by or next(one for one in PEOPLE if one not in self.asked)
        self.world.answers.pop(person, None)
        self.asked[person] = next(iter(fields.values()), None)
        self.world.ask(person, node, letter(what, fields))
        return person

    def until(self, condition: Callable[[], object], most_s: float) -> bool:
        """Let time pass until something is the case; whether it came to that."""
        began_s = self.world.now_s
        while not condition():
            passed_s = self.world.now_s - began_s
            if passed_s >= most_s:
                return False
            self.go_on(self.world.now_s + max(MOMENT_S, passed_s / 20))
        return True

    def told(self, within_s: float, *people: str) -> bool:
        """Whether all these clients have an answer in time."""
        return self.until(lambda: self.world.answers.keys() >= {*people}, within_s)

    def wait(self, person: str, for_s: str) -> None:
        """Let time pass, but not when she has an answer; nobody ever has one."""
        self.told(float(for_s), person)

    def alone(self, *names: str) -> None:
        """Cut these nodes off, each from all others; without a name nobody is cut off any more."""
        if names:
            self.world.cut(Partition([[name] for name in names]).cuts(self.nodes))
        else:
            self.world.heal()

    def hold(self, *ways: str) -> None:
        """Hold up these messages from now on, such as "accept:n1:*", or "red:n1:*" for all that tell of red.

        "again:*:n1" are those that have reached n1 before.
        """

        def holds(envelope: tuple) -> bool:
            number, source, dest, kind, parts, *_ = envelope
            words = {"*", kind.wire_type, *re.findall(r"'(.*?)'", str(parts))}
            words |= {"again"} if number in self.world.arrived else set()
            return any(
                what in words and one in ("*", source) and other in ("*", dest)
                for what, one, other in (way.split(":") for way in ways)
            )

        self.world.holds = holds
        self.world.let_go()

    def until_held(self, what: str, source: str) -> None:
        """Let time pass until such a message waits on its way; a second at most."""
        self.until(lambda: any((sent[3].wire_type, sent[1]) == (what, source) for sent in self.world.held), 1.0)

    def tells(self, event: Event) -> bool:
        """What belongs to the story: what one node hears from another, and what clients ask and are told."""
        return event.kind == "return" or (
            event.kind == "deliver" and event.node != event.peer and event.node not in PEOPLE
        )

    def way_to(self, *people: str) -> Callable[[Event], bool]:
        """The story of some answers, until the last of them; for `must`.

        A promise or a vote says that it was asked for. A copy says nothing new, unless a client is answered upon it.
        """
        trace = self.world.trace
        last = [event for event in trace.of_kind("return") if event.node in people][-1]
        firsts: dict[str, Event] = {}
        for event in filter(self.tells, trace[: last.index + 1]):
            firsts.setdefault(f"{event.node} {event.peer} {event.label} {event.fields}", event)
        sends = {event.message: event for event in trace.of_kind("send")}
        asked = {sends[event.message].cause for event in firsts.values() if event.label == "accepted"}
        shown = {event.index for event in firsts.values() if event.label != "prepare" and event.index not in asked}
        upon = {event.cause for event in sends.values() if event.peer in people}
        return lambda event: event.index in shown or (event.index in upon and self.tells(event))

    def wait_of(self, person: str) -> Callable[[Event], bool]:
        """The story of a client without an answer: her question, and what her node has heard and said last."""
        trace = self.world.trace
        asked = [event for event in trace.of_kind("send") if event.node == person][-1]
        told = [event for event in trace[asked.index :] if self.tells(event) and asked.peer in (event.node, event.peer)]
        shown = {event.index for event in (*told[:1], *told[-LAST:])}
        return lambda event: event.index in shown
