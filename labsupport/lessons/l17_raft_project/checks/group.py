"""The steps from which test cases are written: wait for a leader, complete a request, move the leadership.

A test case names servers by the roles that they happen to get. If an answer takes an unexpected turn, such as an extra
election, the case may miss its goal, and is then not applicable. It never rejects a correct answer for that, because it
demands only safety, and progress from a majority that is connected.
"""

from __future__ import annotations

import contextlib
import itertools
import math
import random
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from typing import Any

from labsupport.lessons.l17_raft_project.checks.clients import Attempt, Clients, Operation
from labsupport.lessons.l17_raft_project.checks.monitor import FIELD_TYPES, LOG_START, Monitor, Position, position_of
from labsupport.lessons.l17_raft_project.checks.obligations import CONSENT_FIELDS, Obligations
from labsupport.lessons.l17_raft_project.checks.variants import (
    MAX_STORED_COMMANDS,
    SMALL_THRESHOLD,
    InspectJournal,
    appended_in,
)
from labsupport.lessons.l17_raft_project.checks.violations import Rule, listed
from labsupport.lessons.l17_raft_project.contract import AppendEntries, InstallSnapshot, RequestVote
from labsupport.sim.evidence import Deadline, Last
from labsupport.sim.scripted import BrokenInvariant, Packet, ScriptedWorld

PROGRESS_TIMEOUT_S = 10.0  # A connected majority must elect a leader or complete a request within this time.
# Correct servers can lose many elections in a row by chance, so each election extends the timeout, up to this limit.
MAX_PROGRESS_TIMEOUT_S = 60.0
REQUEST_TIMEOUT_S = 1.0
RETRY_DELAY_S = 0.1
CATCH_UP_ROUNDS = 4
ELECTION_WINDOW_S = 1.2  # Every follower without a leader times out within this time.
COMMIT_ANNOUNCED_S = 0.11  # Within this time, a heartbeat has carried the leader's commit index to the followers.
ROUND_TRIP_S = 0.02
REASSURANCE_INTERVAL_S = 0.1  # This is less than the shortest election timeout.
CRASH_POINTS = range(4)  # These are the moments before and after each of a server's next two saves.
POLL_INTERVAL_S = 0.005
MAX_MESSAGES_PER_S = 4_000
JUDGED_GOAL = "a voter judges the log of the favored candidate"


class Group:
    """One Raft group in a `ScriptedWorld`, with its clients and the monitor of its messages.

    Args:
        world: The simulation.
        servers: All servers that may ever belong to the group.
        members: The servers of the first configuration.
        first_number: The number that the first append adds.

    Attributes:
        members: The servers on which the steps act by default. A test case updates the list when it changes them.
    """

    def __init__(
        self, world: ScriptedWorld, servers: Iterable[str], members: Iterable[str], first_number: int = 1
    ) -> None:
        self.world = world
        self.members = list(members)
        self.monitor = Monitor(servers, self.members)
        self.clients = Clients(world, self.monitor, first_number)
        world.observers += [self.monitor, Obligations(world, self.monitor), self.clients]
        self._window_start_s = 0.0
        self._messages_before_window = 0

    # Time

    def wait(self, duration_s: float) -> None:
        """Let simulated time pass.

        Raises:
            BrokenInvariant: The servers broke a rule.
            Violated: A server raised an exception.
        """
        world = self.world
        end_s = world.now_s + duration_s
        while True:
            until_s = min(end_s, world.now_s + 0.1)
            events_before = world.events
            violated = world.advance(until_s, MAX_MESSAGES_PER_S)
            if world.found is not None:
                raise world.found
            if violated is not None:
                raise violated
            self._check_rate(world.events - events_before)
            if until_s >= end_s:
                return

    def wait_until(
        self, condition: Callable[[], object], timeout_s: float, interval_s: float = POLL_INTERVAL_S
    ) -> bool:
        """Let time pass until `condition` holds or the timeout expires, and return whether it holds."""
        return self.world.poll(condition, timeout_s, lambda: self.wait(interval_s))

    def reach(self, goal: str, condition: Callable[[], object], timeout_s: float = REQUEST_TIMEOUT_S) -> bool:
        """Let time pass until the case has reached a goal or the timeout expires, and return whether it has."""
        return self.world.reach(goal, condition, timeout_s, lambda until_s: self.wait(until_s - self.world.now_s))

    def _is_overdue(self, began_s: float, among: Sequence[str]) -> bool:
        """Return whether these servers should have made progress by now."""
        last_election_s = max(began_s, *(self.monitor.campaigned_at_s.get(server, 0.0) for server in among))
        return self.world.now_s >= min(last_election_s + PROGRESS_TIMEOUT_S, began_s + MAX_PROGRESS_TIMEOUT_S)

    def _check_rate(self, recent_events: int) -> None:
        world = self.world
        if max(recent_events, len(world.packets) - self._messages_before_window) >= MAX_MESSAGES_PER_S:
            sentence = f"your servers produced {MAX_MESSAGES_PER_S:,} messages or timer events within one second"
            raise BrokenInvariant(sentence, kind=Rule.MESSAGE_RATE, about=Last("send"))
        if world.now_s >= self._window_start_s + 1.0:
            self._window_start_s = world.now_s
            self._messages_before_window = len(world.packets)

    # Observations

    def leader(self, among: Collection[str] = ()) -> str | None:
        """Return the latest leader among these servers, or None if none of them appears to lead."""
        leadership = self.monitor.leader(among or self.members)
        return leadership.server if leadership else None

    def others(self, *servers: str) -> list[str]:
        """Return the members except for `servers`."""
        return [member for member in self.members if member not in servers]

    def sent(self, wire_type: str, *, by: str = "", to: str = "", since_s: float = 0.0) -> list[Packet]:
        """Return the messages of one type, oldest first."""
        recent = itertools.takewhile(lambda packet: packet.at_s >= since_s, reversed(self.world.packets.values()))
        return [
            packet
            for packet in recent
            if packet.type == wire_type and by in ("", packet.sender) and to in ("", packet.receiver)
        ][::-1]

    def transfer_of(self, snapshots: Sequence[Packet]) -> list[Packet]:
        """Return all different chunks of the last of these InstallSnapshot messages. Most designs have only one."""
        chunks = {}
        for last in snapshots[-1:]:
            for packet in self.sent("install_snapshot", by=last.sender, to=last.receiver):
                if all(packet.fields[name] == last.fields[name] for name in FIELD_TYPES["install_snapshot"]):
                    chunks[str(packet.fields)] = packet
        return list(chunks.values())

    def has_caught_up(self, follower: str) -> bool:
        """Return whether a server leads, or has acknowledged all that the latest leader has sent."""
        leadership = self.monitor.leader(self.monitor.servers)
        if leadership is None:
            return False
        return leadership.server == follower or leadership.match_index.get(follower, 0) >= leadership.end.log_index

    def log_end(self, leader: str) -> Position:
        """Return the last entry that a server has revealed as a leader."""
        return max((one.end for one in self.monitor.leaderships.values() if one.server == leader), default=LOG_START)

    def acknowledged(self, follower: str) -> list[dict]:
        """Return the entries of the latest leader that a follower has acknowledged to it."""
        leadership = self.monitor.leaderships[max(self.monitor.leaderships)]
        seen = self.monitor.seen
        index = leadership.match_index.get(follower, 0)
        return [seen.entries.get(position, {}) for position in seen.path(leadership.end) if position.log_index <= index]

    def await_commands(self, count: int, *followers: str) -> bool:
        """Wait until these followers have acknowledged the run's first `count` appends."""
        return self.reach(
            "the followers store the new commands",
            lambda: all(len(appended_in(self.acknowledged(follower))) >= count for follower in followers),
            timeout_s=2 * COMMIT_ANNOUNCED_S,
        )

    # Elections

    def elect(self, among: Sequence[str] = ()) -> list[str]:
        """Wait until one of these connected servers leads all the others. Return them, with the leader first."""
        among = among or self.members
        began_s = self.world.now_s

        def is_established() -> bool:
            leadership = self.monitor.leader(among)
            if leadership is None:
                return False
            followers = [server for server in among if server != leadership.server]
            return all(leadership.responded_at_s.get(follower, -1.0) >= began_s for follower in followers)

        self.wait_until(lambda: is_established() or self._is_overdue(began_s, among), math.inf)
        if not is_established():
            sentence = (
                f"{listed(among)} were connected for {self.world.now_s - began_s:.0f} s, but none became a leader "
                "whose append_entries all the others answered in its term"
            )
            raise BrokenInvariant(sentence, kind=Rule.PROGRESS, nodes=among, about=Deadline(), requirement="election")
        leader = self.leader(among)
        return sorted(among, key=lambda server: server != leader)

    def favor(self, candidate: str) -> bool:
        """Give one server the first chance to be elected, by dropping the other servers' requests for votes.

        Returns:
            Whether a voter has judged its log. With pre-vote, a server that cannot win never requests a vote.
        """
        fault = self.world.drop(
            what=f"request_vote unless it is from {candidate}",
            selects=lambda packet: packet.type == "request_vote" and packet.sender != candidate,
            on_arrival=True,  # This lets it combine with `duplicating_elections`.
        )
        terms_before = len(self.monitor.leaderships)
        began_s = self.world.now_s

        def has_had_its_chance() -> bool:
            # A server that is itself a candidate in a term denies its vote without comparing the logs.
            campaigns = {(packet.sender, packet.fields["term"]) for packet in self.sent("request_vote")}
            responses = self.sent("request_vote_response", to=candidate, since_s=began_s)
            is_judged = any((packet.sender, packet.fields["term"]) not in campaigns for packet in responses)
            return is_judged or len(self.monitor.leaderships) > terms_before

        is_judged = self.wait_until(has_had_its_chance, 5 * ELECTION_WINDOW_S, interval_s=0.05)
        self.world.lift(fault)
        return self.world.reached(JUDGED_GOAL, is_judged)

    def challenge(self, candidate: str, voter: str) -> bool:
        """Make a voter judge a candidate whose log is behind. Only these two may be connected.

        Returns:
            Whether the candidate still runs the learner's code. Otherwise, the check has campaigned in its name.
        """
        if self.favor(candidate):
            self.append([voter, candidate])
            return True
        # A pre-vote protects the voter only until its log grows between the two rounds.
        end = max(self.log_end(candidate), self.monitor.acknowledged_end(candidate))
        self.world.take_over(candidate, FIELD_TYPES)
        self.wait(ROUND_TRIP_S)
        began_s = self.world.now_s
        term = max(map(self.monitor.term_of, self.members)) + 2
        self.world.send(candidate, voter, RequestVote(term, last_log_term=end.term, last_log_index=end.log_index))
        self.reach(JUDGED_GOAL, lambda: self.sent("request_vote_response", by=voter, since_s=began_s))
        own_end = self.monitor.acknowledged_end(voter)
        for response in self.sent("request_vote_response", by=voter, since_s=began_s):
            if response.fields["vote_granted"] and end < own_end:
                sentence = (
                    f"{voter} had acknowledged the entries up to {own_end}, "
                    f"but it voted for {candidate}, whose log ends at {end}"
                )
                raise BrokenInvariant(sentence, kind=Rule.ELECTION_RESTRICTION, nodes=[voter], about=response)
        return False

    def hand_over(self, successor: str, among: Sequence[str] = ()) -> list[str]:
        """Make `successor` the leader of a bare majority of these connected servers, and return that majority.

        The successor gets an entry that the rest of the majority lacks, so the election restriction lets no other win.
        """
        leader, *followers = self.elect(among)
        self.catch_up(successor, among)
        bystanders = [follower for follower in followers if follower != successor]
        majority = [successor, *bystanders[: len(self.members) // 2]]
        if leader != successor:
            self.world.partition([leader, successor])
            self.replicate(leader, successor)
        self.world.partition(majority)
        elected = self.elect(majority)
        self.world.reached("the chosen successor leads", elected[0] == successor)
        return elected

    def lead_in_turn(self) -> None:
        """Let every member lead and serve requests, so that the next leader has the state of an earlier leadership."""
        self.append()
        self.read()
        _, *followers = self.elect()
        for successor in followers:
            majority = self.hand_over(successor)
            self.append(majority)
            self.read(majority)
            self.world.heal()

    def isolate_until_campaigns(self, members: Sequence[str]) -> None:
        """Isolate all servers, and require each of these members to try to reach the servers of its configuration."""
        self.world.partition()
        self.wait(ROUND_TRIP_S)
        began_s = self.world.now_s
        first = len(self.world.packets) + 1

        def silent() -> set[str]:
            # Any request counts, because an election may begin with a pre-vote, and a leader sends heartbeats.
            packets = (self.world.packets[number] for number in range(first, len(self.world.packets) + 1))
            return set(members) - {packet.sender for packet in packets if packet.type not in CONSENT_FIELDS}

        self.wait_until(lambda: not silent(), 2 * ELECTION_WINDOW_S, interval_s=ROUND_TRIP_S)
        for server in sorted(silent()):
            # After a change, a server that is behind may not know that it is a member.
            if not self.monitor.has_changes or self.monitor.knows_its_membership(server):
                sentence = f"{server} heard from no leader for {2 * ELECTION_WINDOW_S:g} s, but it started no election"
                raise BrokenInvariant(
                    sentence, kind=Rule.EXPECTATION, nodes=[server], about=Deadline(), requirement="election timeout"
                )
        for server in members:
            self._expect_all_members_asked(server, began_s)

    def _expect_all_members_asked(self, candidate: str, since_s: float) -> None:
        requests = self.sent("request_vote", by=candidate, since_s=since_s)
        if not requests:
            return
        end = position_of(requests[-1].fields["last_log_term"], requests[-1].fields["last_log_index"])
        members = self.monitor.members(end) or frozenset()

        def omitted() -> frozenset[str]:
            asked = {packet.receiver for packet in self.sent("request_vote", by=candidate, since_s=since_s)}
            return members - asked - {candidate}

        if not self.wait_until(lambda: not omitted(), PROGRESS_TIMEOUT_S, interval_s=ELECTION_WINDOW_S):
            sentence = (
                f"the log of {candidate} ends at {end}, where the members are {listed(members)}, "
                f"but in {PROGRESS_TIMEOUT_S:g} s of elections it never asked {listed(omitted())} for a vote"
            )
            raise BrokenInvariant(
                sentence, kind=Rule.EXPECTATION, nodes=[candidate], about=Deadline(), requirement="members"
            )

    # Requests

    def submit(self, server: str, count: int = 1, *, is_read: bool = False) -> list[Attempt]:
        """Send requests without a session to a server, and do not wait for responses."""
        return [self.clients.attempt(self.clients.operation("c1", is_read=is_read), server) for _ in range(count)]

    def replicate(self, leader: str, follower: str) -> None:
        """Send an append to the leader, and give the follower time to acknowledge it. It need not commit."""
        leadership = self.monitor.leader([leader])
        self.submit(leader)
        if leadership is not None:
            index = leadership.end.log_index
            is_stored = self.wait_until(lambda: leadership.match_index.get(follower, 0) > index, REQUEST_TIMEOUT_S)
            self.world.reached("a follower stores the new entry", is_stored)

    def complete(self, send: Callable[[str], Attempt], what: str, among: Sequence[str] = ()) -> Packet:
        """Call `send` with the leader of these connected servers until an attempt succeeds, and return the response."""
        among = among or self.members
        began_s = self.world.now_s
        while not self._is_overdue(began_s, among):
            # A server that is alone in its group sends no messages that would reveal it as the leader.
            server = among[0] if len(among) == 1 else self.leader(among)
            if server is None:
                self.wait(POLL_INTERVAL_S)
                continue
            attempt = send(server)
            self._await_response(attempt, among)
            if attempt.response is not None and attempt.has_result:
                return attempt.response
            self.wait(RETRY_DELAY_S)
        waited_s = self.world.now_s - began_s
        sentence = f"a majority was connected for {waited_s:.0f} s, but {what} did not succeed at {listed(among)}"
        raise BrokenInvariant(
            sentence, kind=Rule.PROGRESS, nodes=among, about=Deadline(), requirement=self._obstacle(among)
        )

    def _obstacle(self, among: Sequence[str]) -> str:
        """Return the name of the first requirement that these servers miss on the way to completing a request."""
        leadership = self.monitor.leader(among)
        if leadership is None:
            return "election" if len(among) > 1 else "completion"
        is_repaired = all(server == leadership.server or server in leadership.match_index for server in among)
        return "completion" if is_repaired or leadership.end == LOG_START else "repair"

    def _await_response(self, attempt: Attempt, among: Sequence[str]) -> None:
        self.wait_until(lambda: attempt.response or self.leader(among) not in (None, attempt.server), REQUEST_TIMEOUT_S)

    def append(self, among: Sequence[str] = (), count: int = 1) -> None:
        """Complete appends without a session, one after the other. Each attempt appends a new number."""
        for _ in range(count):
            self.complete(lambda server: self.submit(server)[0], what="an append", among=among)

    def read(self, among: Sequence[str] = ()) -> list[int]:
        """Complete a read, and return its result."""
        response = self.complete(lambda server: self.submit(server, is_read=True)[0], what="a read", among=among)
        return response.fields["result"]

    def retry(self, operation: Operation, among: Sequence[str] = ()) -> None:
        """Send an operation of a session until a new attempt succeeds."""
        what = f"request {operation.request.sequence} of {operation.client}"
        self.complete(lambda server: self.clients.attempt(operation, server), what=what, among=among)

    def call(self, message: Any, among: Sequence[str] = ()) -> Packet:
        """Send any request until it succeeds, and return the response."""
        return self.complete(
            lambda server: self.clients.request("c1", server, message), what=repr(message), among=among
        )

    def catch_up(self, follower: str, among: Sequence[str] = ()) -> None:
        """Complete an append, and wait until a connected follower has acknowledged the leader's whole log."""
        # A leader that is elected in the meantime may send nothing to acknowledge until it gets a command of its own.
        for _ in range(CATCH_UP_ROUNDS):
            self.append(among)
            if self.wait_until(lambda: self.has_caught_up(follower), PROGRESS_TIMEOUT_S / CATCH_UP_ROUNDS):
                return
        sentence = f"{follower} was connected for {PROGRESS_TIMEOUT_S:g} s, but did not catch up with the leader"
        raise BrokenInvariant(sentence, kind=Rule.PROGRESS, nodes=[follower], about=Deadline(), requirement="repair")

    def catch_up_on_heartbeats(self, follower: str) -> None:
        """Give a connected follower time to accept a request of the leader, without appending anything."""
        self.wait_until(lambda: self.has_caught_up(follower), REQUEST_TIMEOUT_S)

    # State machines and disks

    def inspect(self, servers: Sequence[str]) -> list[Attempt]:
        """Request the content of these servers' journals, which `Clients` checks when it arrives."""
        attempts = [self.clients.request("c1", server, InspectJournal()) for server in servers]
        self.wait_until(lambda: all(attempt.response for attempt in attempts), ROUND_TRIP_S)
        return attempts

    def expect_applied(self, among: Sequence[str] = ()) -> None:
        """Complete an append, and require that all these connected servers apply it without further requests."""
        among = among or self.members

        def behind() -> list[str]:
            journals = {one.server: one.response.fields.get("numbers") for one in self.inspect(among) if one.response}
            length = len(self.clients.journal)
            return [server for server, numbers in journals.items() if numbers is not None and len(numbers) < length]

        if servers := self._left_when_idle(behind, among):
            sentence = f"the group was idle and connected, but {listed(servers)} did not apply all committed commands"
            requirement = "apply" if all(map(self.has_caught_up, servers)) else "repair"
            raise BrokenInvariant(
                sentence, kind=Rule.PROGRESS, nodes=servers, about=Deadline(), requirement=requirement
            )

    def stored_commands(self, server: str) -> int:
        """Count the commands on a server's disk. The state machine keeps only numbers, so these are in the log."""
        return len(appended_in(self.world.hosts[server].disk))

    def expect_compaction(self, among: Sequence[str] = ()) -> None:
        """Complete an append, and require that the logs of these connected servers become short."""
        among = among or self.members

        def too_long() -> list[str]:
            return [server for server in among if self.stored_commands(server) > MAX_STORED_COMMANDS]

        for server in self._left_when_idle(too_long, among):
            sentence = (
                f"the disk of {server} still holds {self.stored_commands(server)} commands while the group is idle, "
                f"although snapshot_threshold is {SMALL_THRESHOLD}"
            )
            raise BrokenInvariant(sentence, kind=Rule.COMPACTION, nodes=[server], about=Deadline())

    def _left_when_idle(self, offenders: Callable[[], list[str]], among: Sequence[str]) -> list[str]:
        """Complete an append, and return the offenders that remain after a long idle period under the same leader."""
        for _ in range(CATCH_UP_ROUNDS):
            self.append(among)
            terms = len(self.monitor.leaderships)
            if self.wait_until(lambda: not offenders(), PROGRESS_TIMEOUT_S, interval_s=COMMIT_ANNOUNCED_S):
                return []
            # A new leader need not learn the commit index until it gets a command.
            if len(self.monitor.leaderships) == terms:
                break
        return offenders()

    # Faults

    def last_messages_to(self, server: str, count: int = 1) -> list[Packet]:
        """Return the last messages of each type from each peer, except those that would reveal a later term."""
        term = self.monitor.term_of(server)
        by_kind: dict[tuple[str, str], list[Packet]] = {}
        for packet in self.world.packets.values():
            is_from_peer = packet.receiver == server and packet.sender in self.monitor.servers
            if is_from_peer and packet.fields.get("term", term) == term:
                by_kind.setdefault((packet.sender, packet.type), []).append(packet)
        return [packet for packets in by_kind.values() for packet in packets[-count:]]

    @contextlib.contextmanager
    def reassuring(self, leader: str) -> Iterator[None]:
        """Keep repeating the last responses to a partitioned leader, so that CheckQuorum does not hide its mistakes."""
        responses = [packet for packet in self.last_messages_to(leader) if packet.type == "append_entries_response"]
        self.world.remark(f"starts to deliver duplicates of the last responses to {leader}")

        def repeat() -> None:
            if responses:
                self.world.redeliver(what="", packets=responses)
                self.world.later(REASSURANCE_INTERVAL_S, repeat)

        self.world.later(ROUND_TRIP_S, repeat)
        yield
        responses.clear()

    @contextlib.contextmanager
    def duplicating_elections(self) -> Iterator[None]:
        """Deliver each request for a vote twice."""
        fault = self.world.interfere(
            description="duplicates request_vote",
            selects=lambda packet: packet.type == "request_vote",
            delays_s=lambda: [0.0, 0.001],
        )
        yield
        self.world.lift(fault)

    def read_with_old_confirmations(self, leader: str) -> None:
        """Send a read to a deposed leader, followed by duplicates that it must not take for a confirmation."""
        self.submit(leader, is_read=True)
        self.wait(ROUND_TRIP_S)
        self.world.redeliver(what=f"the last messages to {leader}", packets=self.last_messages_to(leader, count=2))
        self.wait(ROUND_TRIP_S)

    def send_part_of_log(self, server: str, generator: random.Random) -> None:
        """Send a member a few truthful requests in the leader's name, whatever that leader itself would send."""
        leadership = self.monitor.leader(self.members)
        is_follower = leadership is not None and server != leadership.server and server in self.members
        if not self.world.reached("a follower receives parts of the leader's log", is_follower) or leadership is None:
            return
        seen = self.monitor.seen
        log = list(seen.path(leadership.end))[::-1]
        uses_rpc = any(one.request_id is not None for one in self.sent("append_entries", by=leadership.server))
        self.world.remark(f"carries requests that the check sends to {server} for {leadership.server}")
        self.inspect([server])
        snapshots = self.sent("install_snapshot")
        for packet in [*snapshots[:1], *generator.sample(snapshots, min(len(snapshots), 1)), *snapshots[-1:]]:
            if packet.fields["last_included_index"] <= leadership.commit_index:
                for chunk in self.transfer_of([packet]):
                    snapshot = InstallSnapshot(
                        leadership.term,
                        last_included_index=chunk.fields["last_included_index"],
                        last_included_term=chunk.fields["last_included_term"],
                        state=chunk.fields.get("state", {}),
                    )
                    self.world.inject(leadership.server, server, snapshot, as_rpc=uses_rpc)
                self.inspect([server])
        for count in (0, 0, 1, 2):
            start = max(len(log) - generator.choice([1, 2, 3, 4, 6, 9]), 0)
            request = AppendEntries(
                leadership.term,
                prev_log_index=log[start].log_index,
                prev_log_term=log[start].term,
                entries=[seen.entries[position] for position in log[start + 1 : start + 1 + count]],
                leader_commit=leadership.commit_index,
            )
            self.world.inject(leadership.server, server, request, as_rpc=uses_rpc)
        self.clients.request("c1", server, InspectJournal())

    def reboot(self, servers: Iterable[str]) -> None:
        """Crash servers at the same moment, and wait until they have restarted."""
        servers = list(servers)
        for server in servers:
            self.world.reboot(server)
        self.wait_until(lambda: all(self.world.hosts[server].up for server in servers), REQUEST_TIMEOUT_S)

    def append_until_crash(self, leader: str, victim: str, count: int) -> None:
        """Send up to `count` appends one after the other, and stop as soon as `victim` is down."""
        host = self.world.hosts[victim]
        attempts: list[Attempt] = []
        while host.up and len(attempts) < count:
            attempts.extend(self.submit(leader))
            self.wait_until(lambda: attempts[-1].response or not host.up, REQUEST_TIMEOUT_S)
