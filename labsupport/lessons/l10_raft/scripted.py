"""What the checks of lesson 10 share: one node of the learner's among puppets, which say what a situation needs.

A Raft that is wrong in one place goes right nearly always. Here nothing is left to luck: the puppets send what some
Rafts would send in some bad hour, word for word, and the node's answer shows what it thinks. What it keeps is read from
its disk, which our part of it writes, and from its answers.
"""

from __future__ import annotations

import functools
import itertools
from collections.abc import Callable, Sequence
from typing import Any

from labsupport.checkers.linearizability import linearizable
from labsupport.checks.trial import Trial, names_of
from labsupport.lessons.l10_raft.raft import Appended, Entry, Vote
from labsupport.node.contract import Node
from labsupport.node.faults import Link, Planned
from labsupport.node.trace import Event
from labsupport.workloads import Setting
from labsupport.workloads.clients import AllClients

Line = tuple[float, str, Any]  # when who says what to n1
Answers = Callable[[str, Any, float], Any]  # what a puppet of that name says to a message, at that time


def silent(name: str, message: Any, now_s: float) -> Any:
    """The answers of a puppet that is as good as dead."""
    return None


def loyal(*voters: str, keeps: Sequence[str] = (), from_s: float = 0.0, until_s: float = 1e9) -> Answers:
    """Answers of puppets that vote for n1, some of which also keep what it sends, for some time."""

    def answer(name: str, message: Any, now_s: float) -> Any:
        if message.wire_type == "request_vote" and name in voters:
            return Vote(message.term, True)
        if message.wire_type == "append_entries" and name in keeps and from_s <= now_s < until_s:
            match = message.prev + len(message.entries)
            return Appended(message.term, match, match)
        return None

    return answer


def when_asked(vote: Callable[[str, Any], Any]) -> Answers:
    """Answers to nothing but the requests for votes, by a function of who is asked and how."""
    return lambda name, message, now_s: vote(name, message) if message.wire_type == "request_vote" else None


class Puppet(Node):
    """A node or a client of the check's; a subclass has its lines."""

    lines: Sequence[tuple[float, Any]] = ()
    answers: Answers = staticmethod(silent)

    async def on_start(self, ctx: Any) -> None:
        for at_s, said in self.lines:
            await ctx.sleep(at_s - ctx.now())
            ctx.send("n1", said)

    def hear(self, message: Any, sender: str, ctx: Any) -> None:
        """Any message that comes."""
        if (answer := self.answers(ctx.me, message, ctx.now())) is not None:
            ctx.send(sender, answer)

    on_request_vote = on_vote = on_append_entries = on_appended = on_install_snapshot = hear
    on_read_ok = on_write_ok = on_cas_ok = on_error = hear


class RaftTrial(Trial):
    """Situations of n1, and of whole clusters."""

    link = Link(delay_ms=1.0, distribution="constant")

    def among(
        self,
        lines: Sequence[Line],
        *plan: Planned,
        answers: Answers = silent,
        nodes: int = 3,
        for_s: float = 0.0,
        **faults: Any,
    ) -> None:
        """Let n1 live among puppets and a client, "ann".

        Args:
            lines: what they say to n1.
            plan, faults: what goes wrong.
            answers: what they say to its messages.
            nodes: how many there are, with n1.
            for_s: how long; a moment longer than the lines when not given.
        """
        kinds: dict[str, type[Node]] = {"n1": self.kind}
        for name in [*names_of(nodes)[1:], "ann"]:
            said = [(at_s, message) for at_s, speaker, message in lines if speaker == name]
            kinds[name] = type("Puppet", (Puppet,), {"lines": said, "answers": staticmethod(answers)})
        person = {"ann": kinds.pop("ann")}
        self.play(kinds, for_s or max(at_s for at_s, *_ in lines) + 0.05, *plan, clients=person, **faults)

    # -------------------------------------------------------------------------------------------- what n1 did

    def said(self, kind: str, to: str = "", after_s: float = 0.0) -> list[Event]:
        """The messages of one type that n1 has sent, oldest first."""
        sent = self.world.trace.of_kind("send")
        return [
            event
            for event in sent
            if event.node == "n1" and event.fields["type"] == kind and to in ("", event.peer) and event.at_s >= after_s
        ]

    def votes(self, to: str, term: int | None = None) -> list[Event]:
        """The votes that n1 has given to somebody."""
        return [
            event for event in self.said("vote", to) if event.fields["granted"] and term in (None, event.fields["term"])
        ]

    def matched(self, to: str, after_s: float = 0.0) -> int | None:
        """How many entries n1 has last said that it has of this leader's."""
        answers = self.said("appended", to, after_s)
        return answers[-1].fields["match"] if answers else None

    def told(self, kind: str = "read_ok") -> Any:
        """What n1 has last told the client; None if it was silent."""
        answers = self.said(kind, "ann")
        return answers[-1].fields.get("value", True) if answers else None

    def on_disk(self) -> list[Entry]:
        """The log on n1's disk."""
        return [Entry(*entry) for entry in self.world.hosts["n1"].disk.get("log", [])]

    def wrong(
        self, is_wrong: object, misconception: str, sentence: str, expected: object = "", got: object = ""
    ) -> None:
        """Reject the answer if this is so, with what n1 saved, heard and told; what goes to all only once."""
        told: dict[str, int | None] = {}

        def is_new(event: Event) -> bool:
            happened = event.node == "n1" and event.kind in ("save", "crash", "restart")
            if not happened and not (event.kind == "deliver" and "n1" in (event.node, event.peer)):
                return False
            what = {**event.fields, "msg_id": None, "in_reply_to": None}
            to_all = event.peer == "n1" and (event.label == "request_vote" or what.get("entries") == [])
            words = f"{event.kind} {'' if to_all else event.node} {event.peer} {what}"
            return told.setdefault(words, event.message) == event.message

        self.must(not is_wrong, misconception, sentence, expected, got, show=is_new)

    # -------------------------------------------------------------------------------------------- whole clusters

    def serve(self, *plan: Planned, for_s: float = 5.0, rate: float = 20.0, **faults: Any) -> None:
        """Let clients use three of the learner's nodes; an order has to explain what they were told."""
        setting = Setting(names_of(3), 3, self.random.randrange(10**6))
        asked = AllClients("lin-kv", setting, rate=rate, time_limit_s=for_s, recovery_s=0.0)
        history = self._serve(asked, *plan, **{"until_s": for_s} | faults)
        self.one_leader()
        self.must_satisfy(linearizable(history), "")

    def elect(self, nodes: int, for_s: float, *plan: Planned, **faults: Any) -> None:
        """Reject the answer if two of these nodes lead one term, or nobody leads in the last second."""
        self.play(nodes, for_s, *plan, **faults)
        self.one_leader()
        late = [event for event in self.world.trace.of_kind("send") if event.at_s > for_s - 1.0]
        led = any(event.fields["type"] == "append_entries" for event in late)
        told = f"nobody led between {for_s - 1:g} s and {for_s:g} s, and a majority was well"
        self.must(led, "", told, show=lambda event: event.kind in ("send", "deliver") and event.at_s > for_s - 1.0)

    def one_leader(self) -> None:
        """Reject the answer if two nodes have led one term."""
        sent = self.world.trace.of_kind("send")
        led = {(event.fields["term"], event.node) for event in sent if event.fields["type"] == "append_entries"}
        for (term, one), (next_term, other) in itertools.pairwise(sorted(led)):
            sentence = f"{one} and {other} both lead in term {term}"
            self.must(term != next_term, "", sentence, "one leader at most", show=functools.partial(_is_vote, term))


def _is_vote(term: int, event: Event) -> bool:
    """Whether a vote in this term was asked for or given."""
    told = event.fields
    return event.kind == "deliver" and told["type"] in ("vote", "request_vote") and told["term"] == term
