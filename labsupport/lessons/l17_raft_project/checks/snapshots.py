"""The check of milestone 17.5: snapshots keep the log short, and lose nothing that the log contained."""

from __future__ import annotations

import functools
from typing import ClassVar

from labsupport.checks.run import situation
from labsupport.lessons.l17_raft_project.checks.group import (
    COMMIT_ANNOUNCED_S,
    CRASH_POINTS,
    ELECTION_WINDOW_S,
    ROUND_TRIP_S,
    Group,
)
from labsupport.lessons.l17_raft_project.checks.milestone import Milestone
from labsupport.lessons.l17_raft_project.checks.monitor import FIELD_TYPES, LOG_START, Position
from labsupport.lessons.l17_raft_project.checks.random_faults import (
    SESSION_REQUESTS,
)
from labsupport.lessons.l17_raft_project.checks.store_walk import STORE_SESSION_STEPS, StoreWalk
from labsupport.lessons.l17_raft_project.checks.variants import ENTRIES_TO_FORCE_SNAPSHOT, SMALL_THRESHOLD
from labsupport.lessons.l17_raft_project.checks.violations import Rule
from labsupport.lessons.l17_raft_project.checks.walks import (
    CRASH_STEPS,
    REPLICATION_STEPS,
    SESSION_STEPS,
    SNAPSHOT_STEPS,
    QuorumWalk,
)
from labsupport.lessons.l17_raft_project.contract import AppendEntries, RequestVote
from labsupport.sim.evidence import Last
from labsupport.sim.scripted import Packet

SNAPSHOT_INTERVAL_S = 0.09  # A leader may repeat its snapshot at this interval instead of sending heartbeats.
SNAPSHOT_GOAL = "the follower receives a snapshot"
DURABILITY_RULES = (Rule.KEEP_ACKNOWLEDGED, Rule.ELECTION_RESTRICTION)
CONSISTENCY_RULES = (Rule.ONE_ORDER, Rule.FRESH_READ)


class SnapshotCheck(Milestone):
    """Test log compaction, with a small `snapshot_threshold`."""

    passed = "the logs stayed short, and snapshots preserved the state and the sessions through restarts and transfers"
    diagnoses: ClassVar = {Rule.COMPACTION: "log_not_compacted"}

    @situation("the log grows beyond the threshold", requirement=1)
    def log_outgrows_threshold(self) -> None:
        group = self.start(3, "Compacting")
        group.append(count=4 * SMALL_THRESHOLD)
        group.expect_compaction()

    @situation("a follower needs entries that the leader has discarded", requirement=3)
    def follower_needs_discarded_entries(self) -> None:
        group = self.start(3, "Compacting")
        leader, follower, laggard = self._leave_behind(group)
        group.append([leader, follower], count=SMALL_THRESHOLD)
        group.expect_compaction([leader, follower])
        self.world.heal()

        def voted_with_empty_log() -> bool:
            return any(not group.stored_commands(vote.sender) for vote in group.sent("request_vote_response")[-1:])

        with (
            self.blaming("snapshot_not_sent", Rule.PROGRESS, given=lambda: not group.sent("install_snapshot")),
            self.blaming("log_end_forgotten", Rule.ELECTION_RESTRICTION, given=voted_with_empty_log),
        ):
            group.catch_up(laggard)
        self.world.reached(SNAPSHOT_GOAL, group.sent("install_snapshot", to=laggard))
        self._transfer_again(group, laggard)

    @situation("an election starts when no entry follows a snapshot", requirement=5)
    def election_after_compaction(self) -> None:
        group = self.start(3, "Compacting")
        group.append()
        leader, follower, laggard = group.elect()
        self.world.partition([leader, follower])
        for _ in range(ENTRIES_TO_FORCE_SNAPSHOT):
            group.append([leader, follower])
            group.wait(COMMIT_ANNOUNCED_S)
            if not group.stored_commands(follower):
                break
        is_log_empty = self.world.reached("no command follows the snapshot", not group.stored_commands(follower))
        self.world.partition([follower, laggard])
        with self.blaming("log_end_forgotten", *DURABILITY_RULES, given=lambda: is_log_empty):
            group.challenge(laggard, follower)

    @situation("all servers restart at several lengths of the log", requirement=2)
    def restart_from_snapshot(self) -> None:
        group = self.start(3, "Compacting")
        for count in range(1, SMALL_THRESHOLD + 1):
            # A session that is newer than its snapshot would make a restarted server skip these requests.
            for _ in range(count):
                group.retry(group.clients.operation("c2", has_session=True))
            group.wait(COMMIT_ANNOUNCED_S)
            group.reboot(group.members)
        group.read()

    @situation("a follower becomes the leader after it has installed a snapshot", requirement=3)
    def elected_after_installing_snapshot(self) -> None:
        group = self.start(3, "Compacting")
        leader, follower, laggard = self._leave_behind(group)
        # A snapshot that contains this newer session would make the follower skip the request.
        group.retry(group.clients.operation("c2", has_session=True), [leader, follower])
        self.world.heal()
        group.append(group.hand_over(laggard))
        self.world.reached(SNAPSHOT_GOAL, group.sent("install_snapshot", to=laggard))

    def _transfer_again(self, group: Group, laggard: str) -> None:
        """Let a follower need a second snapshot, which arrives after a duplicate of only a part of the first."""
        leader, *_ = group.elect()
        if leader == laggard:
            return
        old_chunks = group.transfer_of(group.sent("install_snapshot", to=laggard))
        majority = group.others(laggard)
        self.world.hold_timers(laggard)  # An election would replace the leader that has sent the first snapshot.
        self.world.partition(majority)
        group.append(majority, count=ENTRIES_TO_FORCE_SNAPSHOT)
        if len(old_chunks) > 1:
            self.world.redeliver(what=f"a part of the first snapshot to {laggard}", packets=old_chunks[1:])
        self.world.heal()
        group.catch_up_on_heartbeats(laggard)
        self.world.release_timers(laggard)
        group.expect_applied()

    def _leave_behind(self, group: Group) -> list[str]:
        """Partition one follower while the others compact their logs. Return the leader and both followers."""
        leader, follower, laggard = group.elect()
        self.world.partition([leader, follower])
        group.append([leader, follower], count=ENTRIES_TO_FORCE_SNAPSHOT)
        return [leader, follower, laggard]

    @situation("a follower restarts after it has installed a snapshot", requirement=3)
    def restart_after_installing_snapshot(self) -> None:
        group = self.start(3, "Compacting")
        _, _, laggard = self._leave_behind(group)
        self._transfer_only_a_snapshot(group, laggard)
        group.reboot([laggard])
        self._campaign_and_take_over(group, laggard)

    def _transfer_only_a_snapshot(self, group: Group, server: str) -> None:
        """Reconnect a server until it has a snapshot. Later entries could repair a mistake, so drop them."""
        self.world.heal()
        healed_s = self.world.now_s

        def follows_snapshot(packet: Packet) -> bool:
            if packet.type != "append_entries" or packet.receiver != server:
                return False
            snapshots = group.sent("install_snapshot", to=server, since_s=healed_s)
            return any(snapshot.fields["term"] == packet.fields["term"] for snapshot in snapshots)

        def has_acknowledged() -> bool:
            responses = group.sent("append_entries_response", by=server, since_s=healed_s)
            return any(response.fields["success"] for response in responses)

        self.world.drop(what=f"the append_entries that follow a snapshot to {server}", selects=follows_snapshot)
        group.wait_until(has_acknowledged, 3 * ELECTION_WINDOW_S)
        self.world.reached(SNAPSHOT_GOAL, has_acknowledged() and group.sent("install_snapshot", to=server))

    def _campaign_and_take_over(self, group: Group, server: str) -> None:
        """Make a server reveal the end of its log in an election, and then its state as the leader."""
        self.world.partition()
        group.wait(ELECTION_WINDOW_S)
        self.world.end_faults()
        group.append(group.hand_over(server))

    @situation("a follower crashes at a save while it installs a snapshot", requirement=2)
    def crash_while_installing(self) -> None:
        for point in CRASH_POINTS:
            group = self.start(3, "Compacting")
            _, _, laggard = self._leave_behind(group)
            self.world.heal()
            self.world.crash_at_save(laggard, point)
            group.catch_up(laggard)
            self.world.end_faults()
            group.append(group.hand_over(laggard))

    @situation("a client retries a request that is only in a snapshot", requirement=4)
    def retry_of_compacted_request(self) -> None:
        for is_transferred in (False, True):
            group = self.start(3, "Compacting")
            leader, follower, laggard = group.elect()
            majority = [leader, follower]
            self.world.partition(majority)
            operation = group.clients.operation("c2", has_session=True)
            group.retry(operation, majority)
            group.append(majority, count=ENTRIES_TO_FORCE_SNAPSHOT)
            if is_transferred:
                self.world.heal()
                majority = group.hand_over(laggard)
                self.world.reached(SNAPSHOT_GOAL, group.sent("install_snapshot", to=laggard))
            else:
                group.reboot(majority)
            group.append(majority)
            with self.blaming("sessions_not_in_snapshot", Rule.AT_MOST_ONCE):
                group.retry(operation, majority)
                group.read(majority)

    @situation("an old InstallSnapshot message arrives again", requirement=6)
    def delayed_snapshot(self) -> None:
        for newer_entries in (1, 2, ENTRIES_TO_FORCE_SNAPSHOT):
            group = self.start(3, "Compacting")
            _, _, laggard = self._leave_behind(group)
            self.world.heal()
            group.catch_up(laggard)
            snapshots = group.transfer_of(group.sent("install_snapshot", to=laggard))
            self.world.reached(SNAPSHOT_GOAL, snapshots)
            survivors = self._isolate_leader_after(group, laggard, newer_entries)
            self.world.redeliver(what=f"install_snapshot to {laggard}", packets=snapshots)
            with self.blaming("installs_stale_snapshot", *DURABILITY_RULES, *CONSISTENCY_RULES):
                group.append(survivors)

    @situation("a follower receives a snapshot that covers only a part of its log", requirement=3)
    def snapshot_covers_log_prefix(self) -> None:
        group = self.start(3, "Compacting")
        group.append()
        leader, follower, _ = group.elect()
        # The leader sends a snapshot because it does not know how much the follower has stored.
        self.world.interfere(
            description=f"delays the messages from {follower}",
            selects=lambda packet: packet.sender == follower,
            delays_s=lambda: [0.3],
        )
        group.submit(leader, SMALL_THRESHOLD + 2)
        group.wait(2 * COMMIT_ANNOUNCED_S)
        if not self.world.reached(SNAPSHOT_GOAL, group.sent("install_snapshot", to=follower)):
            self.snapshot_overtakes_commit_index()
            return
        with self.blaming(
            "installs_stale_snapshot", Rule.KEEP_ACKNOWLEDGED, given=lambda: group.sent("install_snapshot", to=follower)
        ):
            self._campaign_and_take_over(group, follower)

    @situation("an old AppendEntries message refers to entries that the follower has discarded", requirement=6)
    def delayed_append_entries(self) -> None:
        for newer_entries in (ENTRIES_TO_FORCE_SNAPSHOT, ENTRIES_TO_FORCE_SNAPSHOT + 1):
            group = self.start(3, "Compacting")
            group.append(count=2)
            leader, follower, _ = group.elect()
            requests = group.sent("append_entries", by=leader, to=follower)
            with_entries = [packet for packet in requests if packet.fields["entries"]]
            survivors = self._isolate_leader_after(group, follower, newer_entries)
            self.world.redeliver(
                what=f"earlier append_entries to {follower}", packets=[*requests[-1:], *with_entries[-1:]]
            )
            with self.citing(6, Rule.KEEP_ACKNOWLEDGED):
                group.append(survivors)

    def _isolate_leader_after(self, group: Group, follower: str, count: int) -> list[str]:
        """Commit entries on the leader and `follower` only, and then connect only the two followers. Return them."""
        leader, *followers = group.elect()
        pair = [leader, followers[0] if follower == leader else follower]
        self.world.partition(pair)
        group.append(pair, count)
        self.world.partition(followers)
        return followers

    @situation("a snapshot replaces a long log of uncommitted entries", requirement=3)
    def snapshot_conflicts_with_long_log(self) -> None:
        group = self.start(3, "Compacting")
        old_leader = self._leave_with_long_log(group)
        self._transfer_only_a_snapshot(group, old_leader)
        self._campaign_and_take_over(group, old_leader)

    def _leave_with_long_log(self, group: Group) -> str:
        """Partition the leader with uncommitted entries beyond the other servers' snapshots, and return it."""
        group.append()
        old_leader, *followers = group.elect()
        self.world.partition(followers)
        group.submit(old_leader, 3 * ENTRIES_TO_FORCE_SNAPSHOT)  # A design may put two commands into one entry.
        group.append(followers, count=ENTRIES_TO_FORCE_SNAPSHOT)
        return old_leader

    @situation("a follower compacts entries of an earlier term, and then sends its snapshot", requirement=3)
    def snapshot_of_earlier_term(self) -> None:
        group = self.start(3, "Compacting")
        group.append()
        leader, follower, laggard = group.elect()
        self.world.partition([leader, follower])
        last_index = group.monitor.leaderships[max(group.monitor.leaderships)].end.log_index
        # The follower stores the entries now, but learns of their commit only after the leader is re-elected.
        no_commits = self.world.drop(
            what=f"the new commit index of {leader}",
            selects=lambda packet: packet.fields.get("leader_commit", 0) > last_index,
        )
        no_votes = self.world.drop(
            what=f"request_vote from {follower}",
            selects=lambda packet: packet.type == "request_vote" and packet.sender == follower,
        )
        began_s = self.world.now_s
        term = group.monitor.term_of(leader)
        group.submit(leader, SMALL_THRESHOLD + 1)
        if not group.wait_until(lambda: group.sent("request_vote", by=follower, since_s=began_s), ELECTION_WINDOW_S):
            group.reboot([leader])  # A follower with pre-vote does not depose its leader.
        self.world.lift(no_commits)
        terms_before = len(group.monitor.leaderships)
        group.wait_until(lambda: len(group.monitor.leaderships) > terms_before, 5 * ELECTION_WINDOW_S)
        group.wait(COMMIT_ANNOUNCED_S)
        self.world.reached("the leader is re-elected", group.monitor.term_of(leader) > term)
        self.world.lift(no_votes)
        self.world.partition([follower, laggard])
        group.append([follower, laggard])

    @situation("a server crashes at a save while it compacts its log", requirement=2)
    def crash_while_compacting(self) -> None:
        # An odd point is the moment after a save. The first ones suffice for a server that saves each entry once.
        first_points = range(1, 2 * (SMALL_THRESHOLD + 2), 2)
        later_points = self.random.sample(range(first_points.stop, 6 * SMALL_THRESHOLD), 2)
        for point in (*first_points, *later_points):
            group = self.start(3, "Compacting")
            leader, follower, _ = group.elect()
            self.world.crash_at_save(follower, point)
            group.append_until_crash(leader, follower, count=SMALL_THRESHOLD + 2)
            self._campaign_and_take_over(group, follower)

    @situation("a snapshot covers a deposed leader's pending request and a newer request of a session", requirement=4)
    def snapshot_covers_pending_request(self) -> None:
        group = self.start(3, "Compacting")
        group.retry(group.clients.operation("c2", has_session=True))
        old_leader, *followers = group.elect()
        self.world.drop(what=f"the messages to {old_leader}", selects=lambda packet: packet.receiver == old_leader)
        group.replicate(old_leader, followers[0])
        self.world.partition(followers)
        operation = group.clients.operation("c2", has_session=True)
        group.retry(operation, followers)
        group.append(followers, count=ENTRIES_TO_FORCE_SNAPSHOT)
        self.world.end_faults()
        majority = group.hand_over(old_leader)
        group.retry(operation, majority)
        # The server is in a later term by now.
        self.world.redeliver(
            what="the snapshot", packets=group.transfer_of(group.sent("install_snapshot", to=old_leader))
        )
        group.read(majority)

    @situation("a follower receives nothing but InstallSnapshot, and then one from an earlier term", requirement=3)
    def only_snapshots(self) -> None:
        group = self.start(3, "Compacting")
        _, _, laggard = self._leave_behind(group)
        self._transfer_only_a_snapshot(group, laggard)
        snapshots = group.transfer_of(group.sent("install_snapshot", to=laggard))
        if not snapshots:
            return
        self.world.partition()
        began_s = self.world.now_s
        term = snapshots[0].fields["term"]
        is_current = self.world.reached("the snapshot's term is current", group.monitor.term_of(laggard) == term)
        while is_current and self.world.now_s < began_s + ELECTION_WINDOW_S:
            self._expect_response(group, snapshots, success=True)
        group.isolate_until_campaigns([laggard])
        if group.monitor.term_of(laggard) == term:  # A pre-vote has kept the server in its term.
            candidate, *_ = group.others(laggard, snapshots[0].sender)
            request = RequestVote(term + 1, last_log_term=0, last_log_index=0)
            self.world.take_over(candidate, FIELD_TYPES)
            self.world.inject(candidate, laggard, request)
            group.wait(SNAPSHOT_INTERVAL_S)
        if self.world.reached("the follower enters a later term", group.monitor.term_of(laggard) > term):
            self._expect_response(group, snapshots, success=False)

    def _expect_response(self, group: Group, chunks: list[Packet], *, success: bool) -> None:
        server = chunks[0].receiver
        began_s = self.world.now_s
        self.world.redeliver(what=f"install_snapshot to {server}", packets=chunks)
        group.wait(SNAPSHOT_INTERVAL_S)
        responses = [one.fields for one in group.sent("append_entries_response", by=server, since_s=began_s)]
        index = chunks[0].fields["last_included_index"]
        if success:
            is_right = any(one["success"] and (one.get("match_index") or 0) >= index for one in responses)
            problem = f"did not acknowledge index {index} when the leader repeated its snapshot"
        else:
            is_right = any(not one["success"] for one in responses)
            problem = "sent no rejection for a snapshot from an earlier term"
        self.expect(
            is_right,
            sentence=f"{server} {problem}",
            nodes=[server],
            about=Last("deliver", server, "install_snapshot"),
            requirement="installation" if success else "stale request",
        )

    @situation("a deposed leader with uncommitted entries receives a snapshot of entries that it has", requirement=6)
    def snapshot_before_conflicting_entries(self) -> None:
        group = self.start(3, "Compacting")
        _, _, laggard = self._leave_behind(group)
        self.world.heal()
        group.catch_up(laggard)
        old_leader, *followers = group.elect()
        self.world.partition(followers)
        group.submit(old_leader, 2)
        group.append(followers)
        self.world.reached(SNAPSHOT_GOAL, group.sent("install_snapshot"))
        group.send_part_of_log(old_leader, self.random)
        group.isolate_until_campaigns([old_leader])

    @situation(
        "a follower that compacts at other indexes than the leader receives the leader's snapshots", requirement=6
    )
    def snapshots_at_different_indexes(self) -> None:
        group = self.start(3, "Compacting")
        leader, follower, _ = group.elect()
        # The leader reveals each of its snapshots by sending it to the isolated server.
        self.world.partition([leader, follower])
        for surplus in (2, self.random.randrange(1, SMALL_THRESHOLD)):
            # The leader commits a burst entry by entry, whereas the follower learns of it all at once.
            for count in (SMALL_THRESHOLD + surplus, SMALL_THRESHOLD - 1):
                group.submit(leader, count)
                group.wait(COMMIT_ANNOUNCED_S)
            self.world.reached(SNAPSHOT_GOAL, group.sent("install_snapshot"))
            group.send_part_of_log(follower, self.random)

    @situation(
        "a follower stores entries, and then receives a snapshot before it learns of their commit", requirement=3
    )
    def snapshot_overtakes_commit_index(self) -> None:
        """Send both in the leader's name, because it depends on its design whether a leader ever does so."""
        group = self.start(3, "Compacting")
        leader, follower, laggard = group.elect()
        self.world.hold_timers(laggard)  # An election would make it reject this leader's messages.
        self.world.partition([leader, follower])
        group.append([leader, follower], count=ENTRIES_TO_FORCE_SNAPSHOT)
        self.world.drop(what="install_snapshot", selects=lambda packet: packet.type == "install_snapshot")
        self.world.heal()
        snapshots = functools.partial(group.sent, "install_snapshot", by=leader, to=laggard)
        if not group.wait_until(snapshots, 2 * COMMIT_ANNOUNCED_S):  # This design needs a timer to reject a heartbeat.
            self.world.release_timers(laggard)
            group.wait_until(snapshots, ELECTION_WINDOW_S)
            self.world.hold_timers(laggard)
        chunks = group.transfer_of(snapshots())
        self.world.partition([leader, follower])
        group.append([leader, follower])
        end = group.log_end(leader)
        start, *log = reversed(list(group.monitor.seen.path(end)))
        if not self.world.reached(SNAPSHOT_GOAL, chunks and start == LOG_START):
            return

        def responses_to(previous: Position, entries: list[dict]) -> list[Packet]:
            request = AppendEntries(end.term, previous.log_index, previous.term, entries, leader_commit=0)
            responses = functools.partial(group.sent, "append_entries_response", by=laggard, since_s=self.world.now_s)
            self.world.inject(leader, laggard, request, as_rpc=chunks[0].request_id is not None)
            self.world.release_timers(laggard)
            group.wait_until(responses, COMMIT_ANNOUNCED_S)
            return [response for response in responses() if response.fields["term"] == end.term]

        self.world.remark(f"carries requests that the check sends to {laggard} for {leader}")
        known = group.monitor.acknowledged_end(laggard)
        responses_to(known, [group.monitor.seen.entries[position] for position in log if position > known])
        if not self.world.reached("the follower stores the whole log", group.monitor.acknowledged_end(laggard) == end):
            return
        self.world.redeliver(what=f"install_snapshot to {laggard}", packets=chunks)
        group.wait(SNAPSHOT_INTERVAL_S)
        with self.blaming("installs_stale_snapshot", Rule.KEEP_ACKNOWLEDGED, Rule.EXPECTATION):
            responses = responses_to(end, [])
            self.world.reached("the follower answers a heartbeat after the snapshot", responses)
            self.expect(
                not responses or any(response.fields["success"] for response in responses),
                sentence=f"{laggard} had acknowledged the entries up to {end}, but it no longer had them after a "
                f"snapshot up to index {chunks[0].fields['last_included_index']}",
                nodes=[laggard],
                about=responses,
            )

    @situation("a server with a long log of uncommitted entries crashes while it installs a snapshot", requirement=2)
    def crash_while_replacing_long_log(self) -> None:
        for point in CRASH_POINTS[1::2]:  # The server may first save the new term on its own.
            group = self.start(3, "Compacting")
            old_leader = self._leave_with_long_log(group)
            self.world.crash_at_save(old_leader, point)
            self._transfer_only_a_snapshot(group, old_leader)
            self.world.partition()
            group.wait(ELECTION_WINDOW_S)

    @situation("the key-value store is compacted between random commands and retries", requirement=2)
    def random_commands(self) -> None:
        for servers in (1, 3):
            self.run_walk(StoreWalk, STORE_SESSION_STEPS, servers, "CompactingStore")

    @situation("logs are compacted while the connected majority changes at random", requirement=2)
    def random_majorities(self) -> None:
        steps = REPLICATION_STEPS | CRASH_STEPS | SESSION_STEPS | SNAPSHOT_STEPS
        for servers in (3, self.random.choice([3, 4, 5])):
            self.run_walk(QuorumWalk, steps, servers, "Compacting")

    @situation("snapshots under random crashes and network faults", requirement=2)
    def random_faults(self) -> None:
        self.run_random_plan(self.random.choice([2, 3, 3, 4]), "Compacting", SESSION_REQUESTS)
        self.probe_promises("Compacting")
        self.probe_snapshot_inside_stale_log("Compacting")

    @situation("the leader compacts its log again before a follower's acknowledgement of a snapshot", requirement=3)
    def compaction_overtakes_acknowledgement(self) -> None:
        group = self.start(3, "Compacting")
        leader, follower, laggard = group.elect()
        self.world.hold_timers(laggard)  # An election would replace the leader that sends the snapshot.
        self.world.partition([leader, follower])
        group.append([leader, follower], count=ENTRIES_TO_FORCE_SNAPSHOT)
        # The next entries commit only after the snapshot has arrived, and before the leader learns of that.
        commit = self.world.hold(what=f"the messages from {follower}", selects=lambda packet: packet.sender == follower)
        acknowledgement = self.world.hold(
            what=f"the acknowledgements of {laggard}",
            selects=lambda packet: packet.sender == laggard and bool(packet.fields.get("success")),
        )
        self.world.heal()
        group.submit(leader, SMALL_THRESHOLD + 1)
        group.reach(SNAPSHOT_GOAL, lambda: acknowledgement.held, timeout_s=2 * COMMIT_ANNOUNCED_S)
        loss = self.world.drop(what=f"the messages to {laggard}", selects=lambda packet: packet.receiver == laggard)
        self.world.lift(commit)
        group.wait(2 * ROUND_TRIP_S)
        self.world.lift(acknowledgement, loss)
        group.wait(COMMIT_ANNOUNCED_S)
        self.world.release_timers(laggard)
        # More appends would lead to another snapshot, which could repair the follower.
        group.expect_applied()
