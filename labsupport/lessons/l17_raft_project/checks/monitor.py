"""Check Raft's safety rules from the messages between servers, and from the moments at which they save.

By the Log Matching property, an entry's index and term identify the whole log up to that entry. `SeenEntries` collects
the entries of all `AppendEntries` messages into one tree, in which a log is the path from a position to the root.
`Monitor` then follows what each server claims with its messages, and compares each claim with the earlier ones.

Some entries are never sent, so a path can have a gap. The monitor reports nothing that depends on a gap.
"""

from __future__ import annotations

import collections
import dataclasses
from collections.abc import Collection, Iterable, Iterator
from typing import Any, NamedTuple

from labsupport.lessons.l17_raft_project.checks.variants import appended_in
from labsupport.lessons.l17_raft_project.checks.violations import Rule, listed
from labsupport.sim.evidence import LogIndex
from labsupport.sim.scripted import BrokenInvariant, Observer, Packet

FIELD_TYPES: dict[str, dict[str, type]] = {
    "request_vote": {"term": int, "last_log_term": int, "last_log_index": int},
    "request_vote_response": {"term": int, "vote_granted": bool},
    "append_entries": {"term": int, "prev_log_index": int, "prev_log_term": int, "entries": list, "leader_commit": int},
    "append_entries_response": {"term": int, "success": bool},
    "install_snapshot": {"term": int, "last_included_index": int, "last_included_term": int},
}


class Position(NamedTuple):
    """An entry's place in a log. Positions compare as the election restriction compares the ends of two logs."""

    term: int
    log_index: int

    def __str__(self) -> str:
        return f"index {self.log_index} (term {self.term})"


LOG_START = Position(0, 0)


def position_of(term: int, index: int) -> Position:
    """Return the position that a message names. The term of an empty log is arbitrary, so it is ignored."""
    return Position(term, index) if index > 0 else LOG_START


def is_majority(servers: Iterable[str], members: Collection[str]) -> bool:
    """Return whether `servers` includes more than half of `members`."""
    return 2 * len({*servers} & {*members}) > len(members)


class SeenEntries:
    """All log entries that leaders have sent, each linked to the entry before it."""

    def __init__(self) -> None:
        self.entries: dict[Position, dict] = {}
        self.previous: dict[Position, Position] = {}

    def path(self, end: Position) -> Iterator[Position]:
        """Yield the positions of the log that ends at `end`, backward, until `LOG_START` or a gap."""
        position: Position | None = end
        while position is not None:
            yield position
            position = self.previous.get(position)

    def at(self, end: Position, index: int) -> Position | None:
        """Return the position at `index` in the log that ends at `end`, or None if it is absent or unknown."""
        return next((position for position in self.path(end) if position.log_index == index), None)

    def common_prefix(self, one: Position, other: Position) -> Position:
        """Return the last position that two logs are known to share."""
        positions = set(self.path(one))
        return next((position for position in self.path(other) if position in positions), LOG_START)

    def configuration(self, end: Position) -> Position | None:
        """Return the position of a log's last configuration entry, `LOG_START` if it has none, or None after a gap."""
        for position in self.path(end):
            if position == LOG_START or "members" in self.entries.get(position, ()):
                return position
        return None


@dataclasses.dataclass
class Leadership:
    """What the messages show about the leader of one term.

    Attributes:
        end: The last entry that is known to be in the leader's log.
        match_index: The highest index that each follower has acknowledged in this term.
        responded_at_s: When each follower last responded in this term.
        commit_index: The highest commit index that the leader has sent.
        is_active: False once the leader has crashed or has sent a message with a later term.
    """

    server: str
    term: int
    end: Position
    match_index: dict[str, int] = dataclasses.field(default_factory=dict)
    responded_at_s: dict[str, float] = dataclasses.field(default_factory=dict)
    commit_index: int = 0
    is_active: bool = True


class Monitor(Observer):
    """An `Observer` of one Raft group.

    Args:
        servers: All servers that may ever belong to the group.
        initial_members: The servers of the first configuration.

    Attributes:
        leaderships: The leader of each term.
        campaigned_at_s: When each server last requested votes.
        committed: The last entry that a leader has announced as committed.
        requires_saves: Whether a follower must have saved something between receiving an entry and acknowledging it.
    """

    def __init__(self, servers: Iterable[str], initial_members: Iterable[str]) -> None:
        self.servers = frozenset(servers)
        self.initial_members = frozenset(initial_members)
        self.seen = SeenEntries()
        self.leaderships: dict[int, Leadership] = {}
        self.campaigned_at_s: dict[str, float] = {}
        self.committed = LOG_START
        self._committed_in_term = 0
        # No correct leader can have committed more than this index, given the acknowledgements so far.
        self._committable = 0
        self._terms: dict[str, int] = {}
        self._votes: dict[tuple[str, int], str] = {}
        self._voters: dict[tuple[str, int], set[str]] = collections.defaultdict(set)
        self._candidate_ends: dict[tuple[str, int], Position] = {}
        self.requires_saves = False
        self._saves: collections.Counter[str] = collections.Counter()
        # Each entry that a server has received maps to the number of the server's saves at that moment.
        self._received: dict[str, dict[Position, int]] = collections.defaultdict(dict)
        self._lowest_index: dict[int, int] = {}  # This maps the number of each append to where it was seen in a log.
        self._ever_members = set(self.initial_members)
        self._snapshot_index: dict[str, int] = collections.defaultdict(int)
        # This is the end of the log prefix that each server has acknowledged and that no later leader has contradicted.
        self._promised: dict[str, Position] = collections.defaultdict(lambda: LOG_START)
        self._acknowledged_at_s: dict[str, float] = collections.defaultdict(float)
        self._voted_at_s: dict[tuple[str, int], float] = {}
        self._promised_in_term: dict[str, int] = collections.defaultdict(int)
        self._requested_changes: dict[str, set[str]] = collections.defaultdict(set)

    def leader(self, among: Collection[str]) -> Leadership | None:
        """Return the latest leadership of one of these servers that has not visibly ended, or None."""
        active = [one for one in self.leaderships.values() if one.is_active and one.server in among]
        return max(active, key=lambda one: one.term, default=None)

    def members(self, end: Position) -> frozenset[str] | None:
        """Return the latest configuration in the log that ends at `end`, or None if it is unknown."""
        if not self._requested_changes:
            return self.initial_members
        position = self.seen.configuration(end)
        if position is None:
            return None
        return self.initial_members if position == LOG_START else frozenset(self.seen.entries[position]["members"])

    @property
    def has_changes(self) -> bool:
        """Whether any membership change has been requested."""
        return bool(self._requested_changes)

    def term_of(self, server: str) -> int:
        """Return the highest term that a server has sent."""
        return self._terms.get(server, 0)

    def acknowledged_end(self, server: str) -> Position:
        """Return the last entry that a server has acknowledged and must still have."""
        return self._promised[server]

    def knows_its_membership(self, server: str) -> bool:
        """Return whether a server has acknowledged the latest leader's whole log, according to which it is a member."""
        end = self.leaderships[max(self.leaderships)].end if self.leaderships else LOG_START
        return self._promised[server] == end and server in (self.members(end) or ())

    def check_applied(self, server: str, numbers: list[int]) -> None:
        """Check that the last number in a server's journal can be committed, if it was legible in any entry."""
        index = self._lowest_index.get(numbers[-1], 0) if numbers else 0
        if index <= self._committable or len(self.initial_members) == 1:
            return
        for leadership in self.leaderships.values():
            self._update_committable(leadership)
        if index > self._committable:
            if own := self.leader([server]):
                self._check_commit(own, index)  # This explains which part of the commit rule a leader has broken.
            sentence = f"{server} applied 'append {numbers[-1]}' at index {index} before that entry was committed"
            raise BrokenInvariant(sentence, kind=Rule.APPLY_COMMITTED, nodes=[server], about=LogIndex(index))

    # Servers that the check plays

    def inherit(self, earlier: Monitor) -> None:
        """Take over the entries and the membership changes of an earlier run, whose logs the check passes on."""
        self.seen = earlier.seen
        self._requested_changes = earlier._requested_changes

    def assume_candidate(self, server: str, term: int, end: Position) -> None:
        """Record that the check campaigns in a server's name, with the log that ends at `end`."""
        self._candidate_ends[server, term] = end

    def assume_leader(self, server: str, term: int, end: Position) -> None:
        """Record that the check leads a term in a server's name, with the log that ends at `end`."""
        self.leaderships[term] = Leadership(server, term, end)

    # Events

    def sent(self, packet: Packet) -> None:
        """Check a message that a server has sent."""
        if packet.sender not in self.servers:
            return
        if packet.type == "membership_changed":
            self._check_membership_response(packet)
        if packet.type not in FIELD_TYPES:
            return
        _check_format(packet)
        self._check_term(packet)
        if packet.type == "request_vote":
            self._on_vote_request(packet)
        elif packet.type == "request_vote_response":
            self._on_vote_response(packet)
        elif packet.type == "append_entries":
            self._on_append_entries(packet)
        elif packet.type == "install_snapshot":
            self._on_install_snapshot(packet)
        else:
            self._on_acknowledgement(packet)

    def delivered(self, packet: Packet) -> None:
        """Record what a server has learned from a message."""
        server = packet.receiver
        fields = packet.fields
        if server not in self.servers:
            return
        if packet.type == "request_vote_response" and fields["vote_granted"]:
            self._voters[server, fields["term"]].add(packet.sender)
        elif packet.type in ("add_server", "remove_server") and isinstance(fields.get("server"), str):
            self._requested_changes[server].add(fields["server"])
        elif packet.type in ("append_entries", "install_snapshot") and fields["term"] in self.leaderships:
            if packet.type == "append_entries":
                for position, _ in _positions(packet):
                    self._receive(server, position)
            else:
                self._receive(server, position_of(fields["last_included_term"], fields["last_included_index"]))
                self._snapshot_index[server] = max(self._snapshot_index[server], fields["last_included_index"])
            if fields["term"] > self._promised_in_term[server]:
                # A later leader may overwrite the entries that it does not have.
                leader_end = self.leaderships[fields["term"]].end
                self._promised[server] = self.seen.common_prefix(self._promised[server], leader_end)

    def _receive(self, server: str, position: Position) -> None:
        is_news = position.log_index > self._snapshot_index[server]
        self._received[server].setdefault(position, self._saves[server] if is_news else -1)

    def saved(self, server: str, values: dict[str, Any]) -> None:
        """Count a save. The values are not examined, because their layout is the learner's choice."""
        self._saves[server] += 1

    def crashed(self, server: str) -> None:
        """Record that a server no longer leads."""
        self._end_leaderships(server)

    # Terms and elections

    def _end_leaderships(self, server: str) -> None:
        for leadership in self.leaderships.values():
            if leadership.server == server:
                leadership.is_active = False

    def _check_term(self, packet: Packet) -> None:
        server = packet.sender
        term = packet.fields["term"]
        highest = self._terms.setdefault(server, term)
        if term < highest:
            sentence = f"{server} sent {packet.type} with term {term} after it had sent a message with term {highest}"
            raise BrokenInvariant(sentence, kind=Rule.TERM_ORDER, nodes=[server])
        if term > highest:
            self._terms[server] = term
            self._end_leaderships(server)

    def _record_vote(self, voter: str, term: int, candidate: str, at_s: float) -> None:
        since_s = self._voted_at_s.setdefault((voter, term), at_s)
        earlier = self._votes.setdefault((voter, term), candidate)
        if earlier != candidate:
            first, second = ("itself" if name == voter else name for name in (earlier, candidate))
            raise BrokenInvariant(
                f"{voter} voted for {first} and then for {second} in term {term}",
                kind=Rule.ONE_VOTE,
                nodes=[voter],
                since_s=since_s,
            )

    def _on_vote_request(self, packet: Packet) -> None:
        server = packet.sender
        term = packet.fields["term"]
        end = position_of(packet.fields["last_log_term"], packet.fields["last_log_index"])
        self.campaigned_at_s[server] = packet.at_s
        self._record_vote(server, term, server, packet.at_s)
        if self._candidate_ends.setdefault((server, term), end) == end and end < self._promised[server]:
            sentence = (
                f"{server} had acknowledged the entries up to {self._promised[server]}, "
                f"but its request_vote shows a log that ends at {end}"
            )
            raise BrokenInvariant(
                sentence,
                kind=Rule.KEEP_ACKNOWLEDGED,
                nodes=[server],
                since_s=self._acknowledged_at_s[server],
                about=LogIndex(self._promised[server].log_index),
            )
        if end != LOG_START and end not in self._received[server] and not self._may_have_led(server, end.term):
            sentence = f"the request_vote of {server} shows a log that ends at {end}, but it never had such an entry"
            raise BrokenInvariant(sentence, kind=Rule.TRUE_LOG_END, nodes=[server], about=LogIndex(end.log_index))
        if server not in self._ever_members and not self._snapshot_index[server]:
            sentence = f"{server} started an election, although it has never been a member of the group"
            raise BrokenInvariant(sentence, kind=Rule.MEMBERS_ONLY, nodes=[server])

    def _may_have_led(self, server: str, term: int) -> bool:
        """Return whether a server may have won a term, even if it crashed before it could send anything."""
        if term in self.leaderships:
            return self.leaderships[term].server == server
        return bool(self._voters[server, term]) or len(self.initial_members) == 1

    def _on_vote_response(self, packet: Packet) -> None:
        if not packet.fields["vote_granted"]:
            return
        voter = packet.sender
        candidate = packet.receiver
        term = packet.fields["term"]
        # A repeated vote, or one for the term's leader, changes nothing even if the voter's log has grown since.
        is_decisive = (voter, term) not in self._votes and term not in self.leaderships
        self._record_vote(voter, term, candidate, packet.at_s)
        end = self._candidate_ends.get((candidate, term))
        if is_decisive and end is not None and end < self._promised[voter]:
            sentence = (
                f"{voter} had acknowledged the entries up to {self._promised[voter]}, "
                f"but it voted for {candidate}, whose log ends at {end}"
            )
            raise BrokenInvariant(
                sentence,
                kind=Rule.ELECTION_RESTRICTION,
                nodes=[voter],
                about=[candidate, LogIndex(self._promised[voter].log_index)],
            )

    def _leadership(self, packet: Packet) -> Leadership:
        """Return the leadership that a message claims. If the claim is new, check that its sender was elected."""
        server = packet.sender
        term = packet.fields["term"]
        if term not in self.leaderships:
            self.leaderships[term] = Leadership(server, term, self._candidate_ends.get((server, term), LOG_START))
            self._check_election(self.leaderships[term])
        leadership = self.leaderships[term]
        if leadership.server != server:
            sentence = f"{leadership.server} and {server} both acted as the leader of term {term}"
            raise BrokenInvariant(sentence, kind=Rule.ELECTION_SAFETY, nodes=[leadership.server, server])
        return leadership

    def _check_election(self, leadership: Leadership) -> None:
        server = leadership.server
        voters = self._voters[server, leadership.term] | {server}
        members = self.members(leadership.end)
        if members is not None and not is_majority(voters, members):
            sentence = (
                f"{server} acted as the leader of term {leadership.term} with the votes of only {listed(voters)} "
                f"in that term, which is not a majority of {listed(members)}"
            )
            raise BrokenInvariant(sentence, kind=Rule.ELECTION_QUORUM, nodes=[server])
        has_campaigned = (server, leadership.term) in self._candidate_ends
        is_short = leadership.end.log_index < self.committed.log_index
        differs = self.seen.at(leadership.end, self.committed.log_index) not in (None, self.committed)
        if has_campaigned and leadership.term > self._committed_in_term and (is_short or differs):
            sentence = f"{server} won term {leadership.term} without the committed entry at {self.committed}"
            raise BrokenInvariant(sentence, kind=Rule.LEADER_COMPLETENESS, about=LogIndex(self.committed.log_index))

    # Replication

    def _on_append_entries(self, packet: Packet) -> None:
        leadership = self._leadership(packet)
        previous = position_of(packet.fields["prev_log_term"], packet.fields["prev_log_index"])
        self._extend(leadership, previous)
        for position, entry in _positions(packet):
            is_new = position not in self.seen.entries
            if is_new and "members" in entry and position.term == leadership.term:
                self._check_change(leadership, previous, entry["members"])
            if is_new:
                self._check_origin(leadership, position)
                self._ever_members.update(entry.get("members", ()))
                for number in appended_in(entry):
                    self._lowest_index[number] = min(
                        self._lowest_index.get(number, position.log_index), position.log_index
                    )
            is_same_entry = self.seen.entries.setdefault(position, entry) == entry
            if self.seen.previous.setdefault(position, previous) != previous or not is_same_entry:
                sentence = (
                    f"{packet.sender} sent the entry at {position} with another content or another predecessor "
                    "than in an earlier append_entries, which violates Log Matching"
                )
                raise BrokenInvariant(sentence, kind=Rule.LOG_MATCHING, about=LogIndex(position.log_index))
            self._extend(leadership, position)
            previous = position
        self._check_commit(leadership, packet.fields["leader_commit"])

    def _check_origin(self, leadership: Leadership, position: Position) -> None:
        """Check that a leader's own entries begin exactly where its log ended when it was a candidate."""
        server = leadership.server
        end = self._candidate_ends.get((server, leadership.term))
        if end is not None and (position.term == leadership.term) != (position.log_index > end.log_index):
            sentence = (
                f"the request_vote of {server} for term {leadership.term} showed a log that ends at {end}, "
                f"but as the leader of that term it sent an entry at {position}"
            )
            raise BrokenInvariant(sentence, kind=Rule.TRUE_LOG_END, nodes=[server], about=LogIndex(position.log_index))

    def _on_install_snapshot(self, packet: Packet) -> None:
        leadership = self._leadership(packet)
        end = position_of(packet.fields["last_included_term"], packet.fields["last_included_index"])
        actual = self.seen.at(leadership.end, end.log_index)
        if actual not in (None, end):
            sentence = f"{packet.sender} sent a snapshot that ends at {end}, but the entry in its log was at {actual}"
            raise BrokenInvariant(
                sentence, kind=Rule.LOG_MATCHING, nodes=[packet.sender], about=LogIndex(end.log_index)
            )
        self._extend(leadership, end)
        self._check_commit(leadership, end.log_index)

    def _extend(self, leadership: Leadership, position: Position) -> None:
        """Record that the leader's log contains `position`."""
        if position.log_index > leadership.end.log_index:
            leadership.end = position

    def _on_acknowledgement(self, packet: Packet) -> None:
        follower = packet.sender
        leadership = self.leaderships.get(packet.fields["term"])
        if leadership is None or leadership.server != packet.receiver:
            return
        leadership.responded_at_s[follower] = packet.at_s
        index = packet.fields.get("match_index")
        if not packet.fields["success"] or index is None or index <= leadership.match_index.get(follower, 0):
            return
        claim = f"{follower} acknowledged the log of {leadership.server} up to index {index}"
        if index > leadership.end.log_index:
            sentence = f"{claim}, but {leadership.server} has sent nothing beyond index {leadership.end.log_index}"
            raise BrokenInvariant(sentence, kind=Rule.TRUE_ACKNOWLEDGEMENT, nodes=[follower], about=LogIndex(index))
        verified = max(self._snapshot_index[follower], leadership.match_index.get(follower, 0))
        for position in self.seen.path(leadership.end):
            if position.log_index <= verified:
                break
            if position.log_index <= index and not self._can_have(follower, position):
                sentence = f"{claim}, but it has never received the entry at {position}"
                raise BrokenInvariant(
                    sentence, kind=Rule.TRUE_ACKNOWLEDGEMENT, nodes=[follower], about=LogIndex(position.log_index)
                )
        end = self.seen.at(leadership.end, index) or LOG_START
        is_unsaved = self._received[follower].get(end) == self._saves[follower]
        if self.requires_saves and is_unsaved and not self._may_have_led(follower, end.term):
            raise BrokenInvariant(
                f"{claim}, but it has saved nothing since that entry arrived",
                kind=Rule.SAVE_FIRST,
                nodes=[follower],
                about=LogIndex(index),
            )
        leadership.match_index[follower] = index
        self._promised[follower] = max(self._promised[follower], end)
        self._promised_in_term[follower] = leadership.term
        if end == self._promised[follower]:
            self._acknowledged_at_s[follower] = packet.at_s
        self._update_committable(leadership)

    def _can_have(self, server: str, position: Position) -> bool:
        """Return whether a server has received the entry at `position`, or may have created it."""
        creator = self.leaderships.get(position.term)
        return position in self._received[server] or creator is None or creator.server == server

    # Commitment

    def _holders(self, leadership: Leadership, index: int) -> set[str]:
        """Return the leader and the followers that have acknowledged `index` in its term."""
        return {leadership.server, *(name for name, match in leadership.match_index.items() if match >= index)}

    def _update_committable(self, leadership: Leadership) -> None:
        members = self.members(leadership.end)
        if members is None:
            self._committable = max(self._committable, leadership.end.log_index)
            return
        # The leader may already be using a requested configuration that it has not sent yet.
        unsent = [members ^ {server} for server in self._requested_changes.get(leadership.server, ())]
        last_change = (self.seen.configuration(leadership.end) if unsent else None) or LOG_START
        configurations = [members, *(unsent if last_change.log_index <= self._committable else ())]
        for position in self.seen.path(leadership.end):
            if position.log_index <= self._committable:
                return
            holders = self._holders(leadership, position.log_index)
            has_quorum = any(is_majority(holders, configuration) for configuration in configurations)
            # Section 5.4.2 of the paper notes that an entry of any term is safe once every server stores it.
            if (has_quorum and position.term == leadership.term) or holders >= members:
                self._committable = position.log_index
                return

    def _check_commit(self, leadership: Leadership, index: int) -> None:
        leadership.commit_index = max(leadership.commit_index, index)
        if index <= self.committed.log_index:
            return
        self._update_committable(leadership)
        position = self.seen.at(leadership.end, index)
        members = self.members(leadership.end)
        if index > self._committable and members is not None and members != {leadership.server}:
            holders = self._holders(leadership, index)
            claim = f"{leadership.server}, the leader of term {leadership.term}, treated index {index} as committed"
            if position is not None and position.term < leadership.term and is_majority(holders, members):
                sentence = (
                    f"{claim}, but that entry is from term {position.term}, "
                    f"and no majority has acknowledged an entry of term {leadership.term}"
                )
                raise BrokenInvariant(
                    sentence,
                    kind=Rule.COMMIT_OWN_TERM,
                    nodes=[leadership.server],
                    about=LogIndex(index, is_commit=True),
                )
            sentence = (
                f"{claim}, but in this term the entry has reached only {listed(holders)}, "
                f"which is not a majority of {listed(members)}"
            )
            raise BrokenInvariant(
                sentence, kind=Rule.COMMIT_QUORUM, nodes=[leadership.server], about=LogIndex(index, is_commit=True)
            )
        if position is not None:
            self.committed = position
            self._committed_in_term = leadership.term
            followers = self._holders(leadership, index) - {leadership.server}
            has_counted_itself = not self.has_changes and not is_majority(followers, self.initial_members)
            if position.term == leadership.term and has_counted_itself:
                self._promised[leadership.server] = max(self._promised[leadership.server], position)

    # Membership

    def _check_change(self, leadership: Leadership, previous: Position, new_members: list[str]) -> None:
        """Check that a leader was allowed to append a configuration entry after the position `previous`."""
        self._update_committable(leadership)
        last_change = self.seen.configuration(previous)
        members = self.members(previous)
        if last_change is None or members is None or members == {*new_members}:
            return
        claim = f"{leadership.server} changed the configuration from {listed(members)} to {listed(new_members)}"
        if len(members ^ {*new_members}) > 1:
            raise BrokenInvariant(
                f"{claim}, which differs by more than one server",
                kind=Rule.EXPECTATION,
                nodes=[leadership.server],
                requirement="configuration entry",
            )
        if last_change.log_index > self._committable:
            sentence = f"{claim} before the previous change, at {last_change}, was committed"
            raise BrokenInvariant(
                sentence, kind=Rule.ONE_CHANGE, nodes=[leadership.server], about=LogIndex(last_change.log_index)
            )
        last_committable = self.seen.at(previous, min(self._committable, previous.log_index))
        if last_committable is not None and last_committable.term < leadership.term and len(members) > 1:
            sentence = f"{claim} before it had committed an entry of its term {leadership.term}"
            raise BrokenInvariant(sentence, kind=Rule.CHANGE_AFTER_COMMIT, nodes=[leadership.server])

    def _check_membership_response(self, packet: Packet) -> None:
        members: Any = packet.fields.get("members")
        if not _is_list_of_names(members):
            raise BrokenInvariant(
                f"{packet.sender} sent membership_changed without a list of servers",
                kind=Rule.RESPONSE_FORMAT,
                requirement="change response",
            )
        if leadership := self.leader([packet.sender]):
            self._update_committable(leadership)
        committed = [
            {*entry["members"]}
            for position, entry in self.seen.entries.items()
            if "members" in entry and position.log_index <= self._committable
        ]
        if {*members} not in [self.initial_members, *committed]:
            sentence = (
                f"{packet.sender} reported the configuration {listed(members)} as committed, "
                "but no majority of those servers has acknowledged an entry with these members"
            )
            raise BrokenInvariant(
                sentence, kind=Rule.COMMIT_QUORUM, nodes=[packet.sender], requirement="change response"
            )


def _positions(packet: Packet) -> Iterator[tuple[Position, dict]]:
    """Yield the position and the content of each entry in an `AppendEntries` message."""
    for index, entry in enumerate(packet.fields["entries"], packet.fields["prev_log_index"] + 1):
        yield Position(entry["term"], index), entry


def _is_list_of_names(value: Any) -> bool:
    return isinstance(value, list) and all(isinstance(name, str) for name in value)


def _check_format(packet: Packet) -> None:
    """Raise a `BrokenInvariant` unless a message has the fields that the contract describes."""
    fields = packet.fields
    requirement = ""
    problems = [
        f"its field {name} is missing or is not of type {kind.__name__}"
        for name, kind in FIELD_TYPES[packet.type].items()
        if not isinstance(fields.get(name), kind)
    ]
    if not isinstance(fields.get("match_index"), int | None):
        problems.append("its match_index is neither an integer nor None")
    if not problems and packet.type == "append_entries":
        if fields["prev_log_index"] < 0:
            problems.append("its prev_log_index is negative, although the first entry has the index 1")
        for entry in fields["entries"]:
            if not isinstance(entry, dict) or not isinstance(entry.get("term"), int):
                problems.append(f'the entry {entry!r} is not a dictionary with an integer under "term"')
            elif not _is_list_of_names(entry.get("members", [])):
                requirement = requirement if problems else "configuration entry"
                problems.append(f'the entry {entry!r} has a key "members" that is not a list of servers')
    if problems:
        raise BrokenInvariant(
            f"{packet.sender} sent {packet.type}, but {problems[0]}",
            kind=Rule.MESSAGE_FORMAT,
            nodes=[packet.sender],
            requirement=requirement,
        )
