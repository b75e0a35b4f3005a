"""Check the invariants of Paxos and ZAB at every step of a run, from the messages and the disks.

A mistake usually needs several more faults before clients notice it. These observers report it at the step that makes
the damage possible. Learners may design their own messages, so each rule gives the nodes the benefit of every doubt.
"""

from __future__ import annotations

import collections
import itertools
import json
from typing import Any

from labsupport.sim.scripted import BrokenInvariant, Observer, Packet, ScriptedWorld

Ballot = tuple[int, str]
Proposal = tuple[Ballot, str]

GIVEN_FIELDS = {
    "prepare": {"ballot"},
    "promise": {"ballot", "accepted"},
    "accept": {"ballot", "value"},
    "accepted": {"ballot", "value"},
}


def _ballot_of(packet: Packet) -> Ballot | None:
    """Return the ballot of one of the four messages if it has the form which the lesson suggests, or else None."""
    if packet.type not in GIVEN_FIELDS:
        return None
    match packet.fields.get("ballot"):
        case [int(round_number), str(name)] if packet.fields.keys() >= GIVEN_FIELDS[packet.type]:
            return round_number, name
    return None


class PaxosInvariants(Observer):
    """Requires that acceptors keep their promises, and that at most one value can still be chosen.

    The four messages may have further fields. If one lacks a given field or has another kind of ballot, the observer
    stops following the run, and says so in the trace.
    """

    def __init__(self, world: ScriptedWorld) -> None:
        self._world = world
        self._nodes = world.servers
        self._consents: dict[str, dict[str, Any]] = {}  # These are the further fields of a positive response.
        self._proposers: set[str] = set()
        self._is_understood = True
        self._seen: dict[str, Ballot] = {}  # A node cannot have promised more than the highest ballot that it has seen.
        self._promised: dict[str, Ballot] = {}
        self._reports: dict[str, Any] = {}  # This is the accepted proposal in each node's latest promise.
        # A design may refuse a request with a Promise or an Accepted that names a higher ballot. A response therefore
        # counts only if it matches the request that its node is handling, and a Prepare only if its round is new.
        self._asked: dict[str, tuple[str, Ballot]] = {}
        self._prepared: set[tuple[str, Ballot]] = set()
        self._reached: dict[Proposal, set[str]] = {}
        self._accepted: dict[Proposal, set[str]] = collections.defaultdict(set)

    def delivered(self, packet: Packet) -> None:
        if packet.type == "propose":
            self._proposers.add(packet.receiver)
        if ballot := _ballot_of(packet):
            seen = self._seen.get(packet.receiver, (-1, ""))
            self._seen[packet.receiver] = max(ballot, seen)
            self._asked.pop(packet.receiver, None)
            if packet.type == "accept" or ballot[0] > seen[0]:
                self._asked[packet.receiver] = (packet.type, ballot)
            may_accept = ballot[0] >= self._promised.get(packet.receiver, ballot)[0]
            # A node may also accept a proposal that it knows only from another node's Accepted.
            proposal = (ballot, str(packet.fields.get("value")))
            if may_accept and proposal in self._reached:
                self._reached[proposal].add(packet.receiver)

    def sent(self, packet: Packet) -> None:
        ballot = _ballot_of(packet)
        if packet.type in GIVEN_FIELDS and ballot is None:
            self._give_up(packet)
        if not self._is_understood:
            return
        node = packet.sender
        value = str(packet.fields.get("value"))
        if packet.type == "chosen" and packet.receiver not in self._nodes:
            self._reported(node, value)
        if ballot is None:
            return
        self._seen[node] = max(ballot, self._seen.get(node, ballot))
        if packet.type == "prepare":
            self._prepared.add((node, ballot))
        elif (
            packet.type == "promise"
            and self._asked.get(node) == ("prepare", ballot)
            and self._consents_to(packet, ballot)
        ):
            self._promises(node, ballot, packet.fields["accepted"])
        elif packet.type == "accept":
            if (node, ballot) not in self._prepared:
                self._give_up(packet)
            elif (ballot, value) not in self._reached:
                self._reached[ballot, value] = {node}
                self._require_one_candidate(f"{node} proposed {value!r} under ballot {list(ballot)}")
        elif (
            packet.type == "accepted"
            and self._asked.get(node) == ("accept", ballot)
            and self._consents_to(packet, ballot)
        ):
            self._accepts(node, ballot, value)

    def _give_up(self, packet: Packet) -> None:
        if self._is_understood:
            self._is_understood = False
            self._world.remark(f"carries a {packet.type} of your own design, so the check judges only the replies")

    def _consents_to(self, response: Packet, ballot: Ballot) -> bool:
        """Return whether a response is positive, although a further field, such as ``ok``, could make it a refusal.

        The first response of a node that has no reason to refuse shows what those fields look like in a positive one.
        """

        def generalized(value: Any) -> Any:
            if value in self._nodes:
                return "a node"
            return "this ballot" if not isinstance(value, bool) and value in (ballot[0], list(ballot)) else value

        names = response.fields.keys() - GIVEN_FIELDS[response.type]
        further = {name: generalized(response.fields[name]) for name in names}
        if not further:
            return True
        seen = self._seen[response.sender]
        if seen != ballot and seen[0] == ballot[0]:
            return False  # A refusal might differ only in the name of the ballot's owner.
        is_expected = response.type == "promise" or self._promised.get(response.sender) == ballot
        # A proposer may have promised its own ballot, and then crashed before it sent that ballot.
        is_expected = is_expected and response.sender not in self._proposers
        if seen == ballot and is_expected and not any(self._may_be_chosen(value) for _, value in self._reached):
            self._consents.setdefault(response.type, further)
        return self._consents.get(response.type) == further

    def _is_majority(self, nodes: set[str]) -> bool:
        return 2 * len(nodes) > len(self._nodes)

    def _may_be_chosen(self, value: str) -> bool:
        return any(other == value and self._is_majority(nodes) for (_, other), nodes in self._reached.items())

    def _reported(self, node: str, value: str) -> None:
        if self._reached and not self._may_be_chosen(value):
            raise BrokenInvariant(f"{node} reported {value!r} as chosen, but no majority could have accepted it")

    def _promises(self, node: str, ballot: Ballot, report: Any) -> None:
        self._promised[node] = max(ballot, self._promised.get(node, ballot))
        self._reports[node] = report
        match report:
            case []:
                reported_round = -1
            case [[int(reported_round), str()], str(value)] if not self._may_be_chosen(value):
                pass
            case _:
                return
        for (earlier, value), nodes in self._accepted.items():
            if node in nodes and reported_round < earlier[0] < ballot[0]:
                raise BrokenInvariant(
                    f"{node} had accepted {value!r} under ballot {list(earlier)}, but its promise for ballot "
                    f"{list(ballot)} reported {report}"
                )

    def _accepts(self, node: str, ballot: Ballot, value: str) -> None:
        if (ballot, value) not in self._reached or node in self._accepted[ballot, value]:
            return
        self._accepted[ballot, value].add(node)
        step = f"{node} accepted {value!r} under ballot {list(ballot)}"
        promised = self._promised.get(node, ballot)
        # A correct design may compare only the rounds, or confirm any proposal of a value that it knows to be chosen.
        # It may also confirm late what it accepted before its promise.
        may_have_accepted = self._reports.get(node) == [list(ballot), value]
        if ballot[0] < promised[0] and not may_have_accepted and not self._may_be_chosen(value):
            raise BrokenInvariant(f"{step}, although it had promised ballot {list(promised)}")
        self._require_one_candidate(step)

    def _require_one_candidate(self, step: str) -> None:
        """Require the same value in all proposals that a majority has accepted or is still free to accept."""
        candidates = []
        for ballot, value in self._reached:
            free = {node for node in self._nodes if self._seen.get(node, ballot) <= ballot}
            if self._is_majority(free | self._accepted[ballot, value]):
                candidates.append((list(ballot), value))
        for (first_ballot, first), (second_ballot, second) in itertools.pairwise(candidates):
            if first != second:
                raise BrokenInvariant(
                    f"after {step}, two values could be chosen: {first!r} under {first_ballot} and {second!r} under "
                    f"{second_ballot}"
                )


class ZabInvariants(Observer):
    """Requires one leader per epoch, kept promises, and that clients see only one log, which a majority stores.

    Every write of the run must have a different value.

    Attributes:
        acknowledged: The values of the acknowledged writes.
        longest_read: The longest log that a read has returned.
    """

    def __init__(self, world: ScriptedWorld) -> None:
        self._world = world
        self._requests: dict[tuple[str, int], Packet] = {}
        self._leaders: dict[str, str] = {}
        self._epochs: dict[str, tuple[int, int]] = {}  # These are the accepted and the current epoch on each disk.
        self._offered: dict[str, object] = {}  # This is the epoch of the NewLeader that each node is handling.
        self.acknowledged: list[str] = []
        self.longest_read: list[str] = []

    def sent(self, packet: Packet) -> None:
        if packet.sender not in self._world.servers:
            self._requests[packet.sender, packet.request_id] = packet
        elif packet.type == "proposal" and "epoch" in packet.fields:
            epoch = str(packet.fields["epoch"])
            if (leader := self._leaders.setdefault(epoch, packet.sender)) != packet.sender:
                raise BrokenInvariant(
                    f"both {leader} and {packet.sender} proposed writes as leaders of epoch {epoch}", requirement=5
                )
        elif packet.type != "error" and (request := self._requests.get((packet.receiver, packet.in_reply_to))):
            result = next(iter(packet.fields.values()), None)
            if request.type == "write":
                self.acknowledged.append(request.fields["value"])
            elif request.type == "read" and isinstance(result, list):
                self._read(packet.sender, [str(value) for value in result])
            self._require_stored(f"when {packet.sender} answered a {request.type}")

    def delivered(self, packet: Packet) -> None:
        self._offered[packet.receiver] = packet.fields.get("epoch") if packet.type == "new_leader" else None

    def saved(self, server: str, values: dict[str, Any]) -> None:
        self._require_stored(f"after a save of {server}")
        disk = self._world.hosts[server].disk
        accepted, current = disk.get("accepted_epoch", 0), disk.get("current_epoch", 0)
        if not isinstance(accepted, int) or not isinstance(current, int):
            return
        promised, previous = self._epochs.get(server, (0, 0))
        self._epochs[server] = (accepted, current)
        if accepted < promised:
            raise BrokenInvariant(
                f"{server} accepted epoch {accepted} after it had accepted epoch {promised}", requirement=1
            )
        # During discovery, a leader may safely copy a follower's log together with that log's older epoch.
        if previous != current < promised and self._offered.get(server) == current:
            raise BrokenInvariant(
                f"{server} adopted the log of epoch {current} after it had accepted epoch {promised}", requirement=1
            )

    def _read(self, node: str, values: list[str]) -> None:
        if any(new != old for new, old in zip(values, self.longest_read, strict=False)):
            raise BrokenInvariant(
                f"a read from {node} returned {values}, which contradicts an earlier read of {self.longest_read}",
                requirement=2,
            )
        if len(set(values)) < len(values):
            raise BrokenInvariant(
                f"a read from {node} returned {values}, although no value was written twice", requirement=2
            )
        self.longest_read = max(self.longest_read, values, key=len)

    def _require_stored(self, moment: str) -> None:
        disks = [json.dumps(self._world.hosts[node].disk) for node in self._world.servers]
        for value in (*self.acknowledged, *self.longest_read):
            replicas = sum(value in disk for disk in disks)
            if 2 * replicas <= len(disks):
                raise BrokenInvariant(
                    f"{moment}, only {replicas} of {len(disks)} disks held {value!r}, which was reported to a client "
                    "as committed",
                    requirement=1 if value in self.acknowledged else 2,
                )
