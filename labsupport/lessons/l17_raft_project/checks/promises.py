"""Probe what one server has promised after each kind of event that changes its log, its disk or its members.

The monitor remembers every promise: a term, a vote, an acknowledged entry and an applied command. It notices a broken
one only if the server is tempted in time, and in a running group a rival rarely asks for a vote after the election.

The format of entries and snapshots is the learner's choice, so a real group first writes a `Recording`. The check then
plays all peers of a new server, and passes the recording on in small steps. Each step has a term of its own:

1. The server promises its vote, to the leader of that term or to itself.
2. That leader replicates entries, commits them or sends a snapshot. In every second walk, the server then restarts.
3. A deposed leader, a rival candidate and a candidate with a shorter log tempt the server to break its promises.

All these messages can occur in a group of five. In particular, no leader sends an entry of its own term, because the
election restriction would then protect a server that has forgotten its vote.
"""

from __future__ import annotations

import dataclasses
import math
from collections.abc import Callable

from labsupport.lessons.l17_raft_project.checks.group import COMMIT_ANNOUNCED_S, ELECTION_WINDOW_S, ROUND_TRIP_S, Group
from labsupport.lessons.l17_raft_project.checks.monitor import LOG_START, Leadership, Position
from labsupport.lessons.l17_raft_project.checks.variants import ENTRIES_TO_FORCE_SNAPSHOT, SMALL_THRESHOLD
from labsupport.lessons.l17_raft_project.checks.walks import Walk
from labsupport.lessons.l17_raft_project.contract import AppendEntries, InstallSnapshot, RequestVote
from labsupport.sim.scripted import Packet

SERVERS = 5
ENTRIES_PER_STEP = SMALL_THRESHOLD + 2
# Stickiness that counts ticks ends shortly before the server's election, so the rival's pauses grow only by this share.
PAUSE_SHARE = 0.1


@dataclasses.dataclass(frozen=True)
class Recording:
    """The logs and the snapshots that a real group has produced.

    Attributes:
        group: That group.
        bystander: The server to probe. It has not led, because a server may recognize the entries that it created.
        deposed: A leader whose last entries were overwritten.
        log: The positions of the committed log, from `LOG_START` on.
        snapshots: The chunks of each snapshot that was sent, in the order of their last indexes.
    """

    group: Group
    bystander: str
    deposed: Leadership
    log: list[Position]
    snapshots: list[list[Packet]]

    def itineraries(self) -> list[list[str]]:
        """Return the kinds of step of each walk. Together, they make a server go through every event."""
        entries = self.group.monitor.seen.entries
        changes = sum("members" in entries[position] for position in self.log[1:])
        whole_log = ["replicate", "commit"] * (math.ceil(len(self.log) / ENTRIES_PER_STEP) + changes)
        if not self.snapshots:
            return [whole_log]
        return [[*whole_log, "install"], ["install", "replicate", "install"], ["replicate", "install", "commit"]]


def record(group: Group, finish: Callable[[Group, str], None], overwritten: int = 2) -> Recording:
    """Let a group overwrite some of a leader's entries and repair its log. Then call `finish` with the bystander."""
    group.append()
    leader, *followers = group.elect()
    deposed = group.monitor.leaderships[max(group.monitor.leaderships)]
    group.world.partition(followers)
    group.submit(leader, overwritten)
    group.append(followers, count=ENTRIES_TO_FORCE_SNAPSHOT)
    group.world.heal()
    group.catch_up(leader)
    leaders = [leadership.server for leadership in group.monitor.leaderships.values()]
    bystander = min(followers, key=leaders.count)
    finish(group, bystander)
    last_chunks = {packet.fields["last_included_index"]: packet for packet in group.sent("install_snapshot")}
    snapshots = [group.transfer_of([last_chunks[index]]) for index in sorted(last_chunks)]
    return Recording(group, bystander, deposed, _log_up_to(group, group.monitor.committed), snapshots)


def _log_up_to(group: Group, end: Position) -> list[Position]:
    """Return the positions of a log from `LOG_START` on. A log with an entry that was never sent counts as empty."""
    log = list(group.monitor.seen.path(end))[::-1]
    return log if log[0] == LOG_START else [LOG_START]


class PromiseWalk(Walk):
    """A walk for a group in which the check plays all but the bystander. The monitor judges the responses.

    Args:
        group: The new group.
        recording: The logs and snapshots of the leaders that the check plays.
        restarts: Whether the server restarts after each event, so that the probes test its disk, not its memory.
    """

    def __init__(self, group: Group, recording: Recording, *, restarts: bool) -> None:
        super().__init__(group)
        self.recording = recording
        self.restarts = restarts
        self.monitor = group.monitor
        self.server = recording.bystander
        self.peers = [server for server in self.world.servers if server != self.server]
        self.end = recording.log[-1]
        self.commit_index = 0
        self.leader = recording.deposed.server
        self.term = recording.deposed.term
        self.monitor.inherit(recording.group.monitor)
        group.clients.inherit(recording.group.clients)

    def take(self, kind: str) -> None:
        """Obtain a promise, take one step, and probe all promises so far."""
        if not self.monitor.leaderships:
            self._follow_deposed_leader()
        self.leader, rival, laggard, _ = self.shuffled(self.peers)
        self._elect(laggard)
        super().take(kind)
        self.group.inspect([self.server])
        if self.restarts:
            self.group.reboot([self.server])
        self._tempt(rival)

    # The events

    def replicate(self) -> None:
        """Send the next entries, up to a configuration entry. The first ones replace those of the deposed leader."""
        log = self.recording.log[self._matching_end().log_index :][: ENTRIES_PER_STEP + 1]
        changes = [count for count in range(1, len(log)) if "members" in self.monitor.seen.entries[log[count]]]
        log = log[: min(changes, default=len(log)) + 1]
        self._describe(f"replicates its log up to index {log[-1].log_index}")
        self._send_entries(log)

    def commit(self) -> None:
        """Commit all but the last acknowledged entry, so that the server applies them and may compact its log."""
        end = self._matching_end()
        self.commit_index = max(self.commit_index, end.log_index - 1)
        self._describe(f"announces the commit index {self.commit_index}")
        self._send_entries([end])
        self.group.wait(COMMIT_ANNOUNCED_S / 2)

    def install(self) -> None:
        """Send the first snapshot beyond the server's commit index, or else the last one."""
        self._describe("sends a snapshot")
        snapshots = self.recording.snapshots
        newer = [chunks for chunks in snapshots if chunks[0].fields["last_included_index"] > self.commit_index]
        # The recording can lack the later chunks of a snapshot, and the next one may be complete.
        for chunks in newer or snapshots[-1:]:
            index = chunks[0].fields["last_included_index"]
            term = chunks[0].fields["last_included_term"]
            messages = [InstallSnapshot(self.term, index, term, chunk.fields.get("state", {})) for chunk in chunks]
            self._send_as_leader(*messages)
            if self._matching_end().log_index >= index:
                self.commit_index = max(self.commit_index, index)
                return

    # Promises and probes

    def _follow_deposed_leader(self) -> None:
        log = _log_up_to(self.recording.group, self.recording.deposed.end)
        self.monitor.assume_leader(self.leader, self.term, log[-1])
        self.group.wait(ROUND_TRIP_S)
        self._send_entries(log)
        self.group.wait_until(self._has_left_term, ELECTION_WINDOW_S, interval_s=ROUND_TRIP_S)

    def _elect(self, laggard: str) -> None:
        """Start a term in which the server votes for the leader, or in which it has lost its own election."""
        latest = max(self.term, self.end.term)
        current = self.monitor.term_of(self.server)
        if current > latest and self.random.random() < 0.3:
            self.term = current
        else:
            self.term = max(latest, current) + 2  # The server may be about to campaign in the term in between.
            shorter = self.monitor.seen.previous.get(self.monitor.acknowledged_end(self.server))
            if shorter is not None:
                self._request_vote(laggard, shorter)
            self._request_vote(self.leader, self.end)
            self.group.wait(ROUND_TRIP_S)
        self.monitor.assume_leader(self.leader, self.term, self.end)

    def _tempt(self, rival: str) -> None:
        """Send a request from an earlier term, and then request the vote until the server starts an election."""
        stale = AppendEntries(self.recording.deposed.term, 0, 0, entries=[], leader_commit=0)
        self.world.inject(self.recording.deposed.server, self.server, stale)
        # Leader stickiness makes a server ignore candidates. If it reads the clock, that ends before its late timeout.
        self.world.hold_timers(self.server)
        self.group.wait(ELECTION_WINDOW_S)
        self._request_vote(rival, self.end)
        self.group.wait(ROUND_TRIP_S)
        self.world.release_timers(self.server)
        began_s = self.world.now_s
        while not self._has_left_term() and (waited_s := self.world.now_s - began_s) < ELECTION_WINDOW_S:
            self._request_vote(rival, self.end)
            self.group.wait(max(ROUND_TRIP_S, PAUSE_SHARE * waited_s))
        if self.monitor.has_changes:
            self.group.isolate_until_campaigns([self.server])
            self.world.heal()

    # Messages

    def _describe(self, event: str) -> None:
        restart = f", and {self.server} restarts" if self.restarts else ""
        self.describe(f"{self.leader}, which the check plays, wins term {self.term} and {event}{restart}")

    def _has_left_term(self) -> bool:
        return self.monitor.term_of(self.server) > self.term

    def _matching_end(self) -> Position:
        return self.monitor.seen.common_prefix(self.monitor.acknowledged_end(self.server), self.end)

    def _request_vote(self, candidate: str, end: Position) -> None:
        self.monitor.assume_candidate(candidate, self.term, end)
        self.world.inject(candidate, self.server, RequestVote(self.term, end.term, end.log_index))

    def _send_entries(self, log: list[Position]) -> None:
        previous, *positions = log
        entries = [self.monitor.seen.entries[position] for position in positions]
        self._send_as_leader(AppendEntries(self.term, previous.log_index, previous.term, entries, self.commit_index))

    def _send_as_leader(self, *messages: AppendEntries | InstallSnapshot) -> None:
        began_s = self.world.now_s
        for message in messages:
            self.world.inject(self.leader, self.server, message)
        self.group.wait(ROUND_TRIP_S)
        self.group.wait_until(lambda: self.group.sent("append_entries_response", since_s=began_s), COMMIT_ANNOUNCED_S)
