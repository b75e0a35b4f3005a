"""The check of milestone 17.6: servers are added and removed one at a time, and majorities always overlap."""

from __future__ import annotations

import functools
import itertools
import random
from collections.abc import Sequence
from typing import ClassVar

from labsupport.checks.run import situation
from labsupport.lessons.l17_raft_project.checks.group import COMMIT_ANNOUNCED_S, ELECTION_WINDOW_S, ROUND_TRIP_S, Group
from labsupport.lessons.l17_raft_project.checks.milestone import Milestone
from labsupport.lessons.l17_raft_project.checks.random_faults import (
    MEMBERSHIP_CHANGES,
    REQUESTS,
    PlanRunner,
)
from labsupport.lessons.l17_raft_project.checks.variants import (
    ENTRIES_TO_FORCE_SNAPSHOT,
    FIRST_GROUP,
    MAX_STORED_COMMANDS,
    SMALL_THRESHOLD,
)
from labsupport.lessons.l17_raft_project.checks.violations import Rule, listed
from labsupport.lessons.l17_raft_project.checks.walks import (
    MEMBERSHIP_STEPS,
    SNAPSHOT_STEPS,
    MembershipWalk,
)
from labsupport.lessons.l17_raft_project.contract import AddServer, RemoveServer
from labsupport.sim.core import Violated
from labsupport.sim.evidence import Deadline, Last
from labsupport.sim.scripted import BrokenInvariant, Packet


def _changes_around(member: str) -> list[AddServer | RemoveServer]:
    """Return changes that add both outsiders, and then remove a member and add it again."""
    return [AddServer("n4"), AddServer("n5"), RemoveServer(member), AddServer(member)]


class MembershipCheck(Milestone):
    """Test membership changes. Unless a case says otherwise, n1 to n3 form the group, and n4 and n5 wait outside."""

    passed = "servers joined and left one at a time, and every election and commit had a majority of the right members"
    diagnoses: ClassVar = {
        Rule.MEMBERS_ONLY: "outsider_campaigns",
        Rule.ONE_CHANGE: "overlapping_changes",
        Rule.CHANGE_AFTER_COMMIT: "changes_before_first_commit",
    }

    def _change(self, group: Group, request: AddServer | RemoveServer, among: Sequence[str] = ()) -> None:
        """Complete a membership change, and check the configuration in its response."""
        members = group.others(request.server)
        if isinstance(request, AddServer):
            members.append(request.server)
        with self.citing("change response", Rule.PROGRESS):
            response = group.call(request, among)
        self.expect(
            response.type == "membership_changed" and sorted(response.fields["members"]) == sorted(members),
            sentence=f"{response.sender} answered {request!r} with {response.type} {response.fields}, "
            f"but the members should be {listed(members)}",
            nodes=[response.sender],
            about=response,
            requirement="change response",
        )
        group.members = members

    def _await_change(self, group: Group, leader: str, *, stored_by: str = "") -> bool:
        """Wait until the leader has sent a new configuration, and the follower `stored_by` has acknowledged it."""

        def is_under_way() -> bool:
            is_sent = group.monitor.members(group.log_end(leader)) not in (None, frozenset(group.members))
            return is_sent and (not stored_by or group.has_caught_up(stored_by))

        return group.reach("a configuration is uncommitted", is_under_way, 3 * COMMIT_ANNOUNCED_S)

    @situation("two servers wait outside the group", requirement=5)
    def servers_outside_group(self) -> None:
        group = self.start(5, "FirstGroup")
        group.wait(ELECTION_WINDOW_S)
        if group.leader() is None:  # Servers that do nothing at all must not earn this case.
            group.elect()

    @situation("two servers are added, and then two of the first three crash", requirement=2)
    def original_servers_crash_after_additions(self) -> None:
        group = self.start(5, "FirstGroup")
        group.append()
        for server in ("n4", "n4", "n5"):
            self._change(group, AddServer(server))
        leader, *_ = group.elect()
        crashed = sorted(FIRST_GROUP, key=lambda server: server != leader)[:2]
        for server in crashed:
            self.world.crash(server)
        group.append(group.others(*crashed))

    @situation("a group grows from a single server", requirement=2)
    def servers_added_to_single_server(self) -> None:
        group = self.start(3, "SingleServer")
        group.append()
        for server in ("n2", "n3"):
            self._change(group, AddServer(server))
        group.append()
        self.world.crash("n1")
        group.append(["n2", "n3"])

    @situation("a server is removed without learning of it, and keeps running", requirement=8)
    def removed_server_keeps_running(self) -> None:
        group = self.start(3, "FirstGroup")
        leader, follower, removed = group.elect()
        self.world.partition([leader, follower])
        for _ in range(2):
            self._change(group, RemoveServer(removed), [leader, follower])
        self.world.heal()
        # One election is tolerated, because the leader may still be trying to tell the server of its removal.
        group.wait(ELECTION_WINDOW_S)
        group.append()
        group.wait(0.5)
        group.elect()
        terms_before = set(group.monitor.leaderships)
        began_s = self.world.now_s
        group.wait(2 * ELECTION_WINDOW_S)
        campaigns = [packet for packet in group.sent("request_vote", since_s=began_s) if packet.sender != removed]
        self.expect(
            not campaigns and set(group.monitor.leaderships) == terms_before,
            sentence=f"{listed(group.members)} held a new election after {removed} was removed, "
            "although neither had failed",
            misconception={"removed_server_disrupts": group.sent("request_vote", by=removed, since_s=began_s)},
            about=campaigns[:1],
        )
        group.append()

    @situation("the leader removes itself", requirement=7)
    def leader_removes_itself(self) -> None:
        group = self.start(3, "FirstGroup")
        group.append()
        leader, follower, _ = group.elect()
        # The new configuration consists of the two followers, so it cannot commit without both.
        self.world.partition([leader, follower])
        group.clients.request("c1", leader, RemoveServer(leader))
        with self.blaming("counts_wrong_members", Rule.COMMIT_QUORUM):
            self._await_change(group, leader, stored_by=follower)
            group.wait(0.12)
        self.world.heal()
        self._change(group, RemoveServer(leader))
        group.wait(1.0)
        began_s = self.world.now_s
        group.wait(0.3)
        self.expect(
            not group.sent("append_entries", by=leader, since_s=began_s),
            sentence=f"{leader} was still sending append_entries a second after its own removal had been committed",
            misconception="removed_leader_stays",
            nodes=[leader],
            about=group.sent("append_entries", by=leader, since_s=began_s)[:1],
        )
        group.append()

    @situation("a second change is requested while the first is uncommitted", requirement=4)
    def concurrent_changes(self) -> None:
        group = self.start(5, "FirstGroup")
        group.append()
        leader, *followers = group.elect()
        self.world.partition([leader, "n4", "n5"], followers)
        for server in ("n4", "n5", "n4"):
            group.clients.request("c1", leader, AddServer(server))
            group.wait(0.04)
            self._await_change(group, leader)
        group.append(followers)
        self.world.heal()
        group.append(self.world.servers)
        self._queue_changes(self.start(5, "FirstGroup"))

    def _queue_changes(self, group: Group) -> None:
        """Request two changes behind an uncommitted one. In whichever order they succeed, none may undo another."""
        group.append()
        leader, follower, removed = group.elect()
        fault = self.world.hold(
            what="append_entries_response", selects=lambda packet: packet.type == "append_entries_response"
        )
        requests = [AddServer("n4"), AddServer("n5"), RemoveServer(removed)]
        attempts = []
        for request in requests:
            attempts.append(group.clients.request("c1", leader, request))
            group.wait(ROUND_TRIP_S)
        group.wait_until(lambda: fault.held, COMMIT_ANNOUNCED_S)
        self.world.lift(fault)
        group.wait_until(lambda: all(attempt.response for attempt in attempts), ELECTION_WINDOW_S)
        with self.citing("retried change", Rule.PROGRESS):
            for request, attempt in zip(requests, attempts, strict=True):
                if not attempt.has_result:
                    group.call(request, self.world.servers)
        group.members = [leader, follower, "n4", "n5"]
        self._change(group, AddServer(leader))  # This changes nothing, but its response lists the members.

    @situation("a new leader is asked for a change before it has committed an entry", requirement=4)
    def change_before_first_commit(self) -> None:
        for is_addition in (True, False):
            self._change_before_first_commit(self.start(4, "FirstGroup"), is_addition)
        # A commit in its earlier term does not allow a re-elected leader to make a change.
        group = self.start(4, "FirstGroup")
        group.lead_in_turn()
        self._change_before_first_commit(group, is_addition=False, with_heartbeats=True)

    def _change_before_first_commit(self, group: Group, is_addition: bool, with_heartbeats: bool = False) -> None:
        """Keep the next leader from committing. Some designs reveal their no-op only after a rejected heartbeat."""

        def is_dropped(packet: Packet) -> bool:
            if packet.type != "append_entries" or packet.receiver not in followers:
                return False
            return bool(packet.fields["entries"]) or not with_heartbeats

        group.append()
        old_leader, *followers = group.elect()
        self.world.crash(old_leader)
        what = "new entries" if with_heartbeats else "append_entries"
        fault = self.world.drop(what=f"{what} to {listed(followers)}", selects=is_dropped)
        group.wait_until(lambda: group.leader(followers), 3 * ELECTION_WINDOW_S)
        self.world.reached("a new leader is elected", group.leader(followers))
        if with_heartbeats:
            group.wait(ROUND_TRIP_S)
        request = AddServer("n4") if is_addition else RemoveServer(old_leader)
        group.clients.request("c1", group.leader(followers) or followers[0], request)
        group.wait(0.12)
        self.world.lift(fault)
        # No client writes, so a leader has to commit an entry of its own accord before it can make the change.
        with self.citing("retried change", Rule.PROGRESS):
            self._change(group, request, [*followers, "n4"])

    @situation("all servers restart after two additions", requirement=2)
    def restart_after_additions(self) -> None:
        self._restart_after_additions("FirstGroup", appends=1, misconception="configuration_not_restored")

    @situation("all servers restart after the configuration entries were compacted", requirement=2)
    def restart_after_configuration_is_compacted(self) -> None:
        appends = 2 * SMALL_THRESHOLD + 2
        self._restart_after_additions("CompactingGroup", appends, misconception="configuration_not_in_snapshot")

    def _restart_after_additions(self, variant: str, appends: int, misconception: str) -> None:
        group = self.start(5, variant)
        group.append(count=appends)
        for server in ("n4", "n5"):
            self._change(group, AddServer(server))
        group.append(count=appends)
        group.wait(COMMIT_ANNOUNCED_S)
        # Two servers are a majority of the first configuration only.
        self.world.partition(["n1", "n2"])
        group.reboot(group.members)
        with self.blaming(misconception, Rule.ELECTION_QUORUM):
            group.wait(ELECTION_WINDOW_S)
        self.world.partition(["n3", "n4", "n5"])
        group.append(["n3", "n4", "n5"])

    @situation("two servers restart with an uncommitted configuration", requirement=2)
    def restart_with_uncommitted_configuration(self) -> None:
        group = self.start(4, "FirstGroup")
        group.append()
        leader, follower, _ = group.elect()
        self.world.partition([leader, follower, "n4"])
        self.world.drop(what=f"the messages from {follower}", selects=lambda packet: packet.sender == follower)
        group.clients.request("c1", leader, AddServer("n4"))
        self._await_change(group, leader, stored_by=follower)
        self.world.end_faults()
        self.world.partition([leader, follower])
        group.reboot([leader, follower])
        group.wait(ELECTION_WINDOW_S)
        self.world.heal()
        group.append(self.world.servers)

    @situation("an uncommitted configuration entry is overwritten", requirement=2)
    def uncommitted_configuration_overwritten(self) -> None:
        group = self.start(4, "FirstGroup")
        self._overwrite_configuration(group, misconception="configuration_not_rolled_back")
        self._change_after_lost_change(group)

    def _change_after_lost_change(self, group: Group) -> None:
        """Request another change from a re-elected leader, which must not still wait for its overwritten one."""
        monitor = group.monitor
        latest = monitor.leaderships[max(monitor.leaderships)]
        # A request that has never reached the log may still be waiting, and a committed one has changed the members.
        was_appended = any("members" in entry for entry in monitor.seen.entries.values())
        if was_appended and monitor.members(latest.end) == set(group.members):
            follower, removed = sorted(group.others(latest.server), key=group.has_caught_up, reverse=True)
            self.world.partition([latest.server, follower])
            with self.citing("retried change", Rule.PROGRESS):
                self._change(group, RemoveServer(removed), [latest.server, follower])

    @situation("a server takes a snapshot while its configuration entry is uncommitted", requirement=2)
    def snapshot_with_uncommitted_configuration(self) -> None:
        # A design may compact only at twice the threshold, send few entries at once, or let new servers catch up first.
        loads = ((1, SMALL_THRESHOLD - 1), (1, MAX_STORED_COMMANDS), (SMALL_THRESHOLD - 2, 3))
        for (committed, pending), is_addition in itertools.product(loads, (True, False)):
            group = self.start(4, "CompactingGroup")
            has_compacted = self._overwrite_configuration(group, "", committed, pending, is_addition)
            if self.world.reached("the leader compacts its log before the configuration commits", has_compacted):
                return

    def _overwrite_configuration(
        self,
        group: Group,
        misconception: str,
        committed: int = 1,
        pending: int = SMALL_THRESHOLD - 1,
        is_addition: bool = True,
    ) -> bool:
        """Replace a leader's uncommitted configuration. Return whether it compacted its log while it had that entry."""
        group.append(count=committed)
        leader, *followers = group.elect()
        # The followers store some entries, but the leader commits them only after it has appended the configuration.
        began_s = self.world.now_s
        fault = self.world.drop(what=f"the messages to {leader}", selects=lambda packet: packet.receiver == leader)
        group.submit(leader, pending)
        group.await_commands(committed + pending, *followers)
        self.world.lift(fault)
        # The old leader still receives messages, so it truncates its log before a snapshot could replace it.
        term = max(group.monitor.leaderships)
        fault = self.world.drop(
            what=f"the requests of {leader} to {listed(followers)}",
            selects=lambda packet: (
                packet.sender == leader and packet.receiver in followers and packet.fields.get("term") == term
            ),
        )
        group.clients.request("c1", leader, AddServer("n4") if is_addition else RemoveServer(followers[0]))
        # Any longer wait would let the leader's RPCs time out before the acknowledgements arrive.
        disk = self.world.hosts[leader].disk
        configurations = str(disk).count("members")
        is_appended = group.wait_until(lambda: str(disk).count("members") > configurations, COMMIT_ANNOUNCED_S)
        stored = group.stored_commands(leader)
        acknowledgements = group.sent("append_entries_response", to=leader, since_s=began_s)
        self.world.redeliver(what=f"the acknowledgements to {leader}", packets=acknowledgements)
        group.wait_until(lambda: group.leader(followers), 3 * ELECTION_WINDOW_S)
        has_compacted = self._await_change(group, leader) and is_appended and group.stored_commands(leader) < stored
        self.world.partition(group.members)
        self.world.lift(fault)
        group.catch_up(leader)
        # If the old leader was re-elected instead, n4 is a member now, and two servers are no majority.
        latest = group.monitor.leaderships[max(group.monitor.leaderships)]
        is_overwritten = group.monitor.members(latest.end) == set(FIRST_GROUP)
        if not self.world.reached("the configuration is overwritten", is_overwritten):
            return False
        began_s = self.world.now_s
        with self.blaming(
            misconception, Rule.PROGRESS, given=lambda: group.sent("request_vote", by=leader, to="n4", since_s=began_s)
        ):
            group.append(group.hand_over(leader))
        group.isolate_until_campaigns([leader])
        return has_compacted

    @situation("a server that missed an addition must vote for the new member", requirement=6)
    def vote_request_from_unknown_member(self) -> None:
        group = self.start(4, "FirstGroup")
        group.append()
        leader, follower, laggard = group.elect()
        connected = [leader, follower, "n4"]
        self.world.partition(connected)
        self._change(group, AddServer("n4"), connected)
        group.catch_up("n4", connected)
        self.world.partition([leader, "n4"])
        group.replicate(leader, "n4")
        self.world.partition([follower, laggard, "n4"])
        with self.citing(6, Rule.PROGRESS):
            group.append([follower, laggard, "n4"])

    @situation("the leader crashes before a new member has heard of its addition", requirement=6)
    def uninformed_newcomer(self) -> None:
        group = self.start(4, "FirstGroup")
        group.append()
        leader, *followers = group.elect()
        self.world.partition(group.members)
        attempt = group.clients.request("c1", leader, AddServer("n4"))
        # A leader that lets new servers catch up first does not complete this change.
        is_added = group.wait_until(lambda: attempt.has_result, 2 * COMMIT_ANNOUNCED_S)
        if self.world.reached("n4 is added without its knowledge", is_added):
            self.world.crash(leader)
            group.wait(ROUND_TRIP_S)
            self.world.heal()
            with self.citing(6, Rule.PROGRESS):
                group.append([*followers, "n4"])

    @situation("a server learns of two additions from a new member's snapshot", requirement=2)
    def configuration_from_snapshot(self) -> None:
        group = self.start(5, "CompactingGroup")
        group.append()
        leader, follower, laggard = group.elect()
        connected = [leader, follower, "n4", "n5"]
        self.world.partition(connected)
        for server in ("n4", "n5"):
            self._change(group, AddServer(server), connected)
        group.append(connected, count=ENTRIES_TO_FORCE_SNAPSHOT)
        group.append(group.hand_over("n5", connected))
        self.world.partition(["n4", "n5", laggard])
        group.catch_up(laggard, ["n4", "n5", laggard])
        self.world.reached("the server receives a snapshot", group.sent("install_snapshot", to=laggard))
        self._campaign_in_minority(group, [laggard, follower])

    def _campaign_in_minority(self, group: Group, pair: list[str]) -> None:
        """Connect only two servers, which are a majority of the first configuration but not of the current one."""
        self.world.partition(pair)
        group.wait(ELECTION_WINDOW_S)
        group.isolate_until_campaigns(pair)

    @situation("a leader of five is asked for two removals that it cannot commit", requirement=3)
    def removals_overwritten(self) -> None:
        group = self.start(5, "FirstGroup")
        for server in ("n4", "n5"):
            self._change(group, AddServer(server))
        group.append()
        leader, follower, *majority = group.elect()
        self.world.partition([leader, follower], majority)
        # The second request changes nothing, but its configuration is not committed either.
        requests = [RemoveServer(majority[-1]), RemoveServer(majority[-1]), RemoveServer(majority[0])]
        attempts = []
        for request in requests:
            attempts.append(group.clients.request("c1", leader, request))
            group.wait(ROUND_TRIP_S)
        group.append(majority)
        self._await_change(group, leader)
        self.expect(
            not any(attempt.has_result for attempt in attempts),
            sentence=f"{leader} reported a removal as committed while it could reach only {follower}",
            nodes=[leader],
            about=[attempt.response for attempt in attempts if attempt.has_result],
        )
        self.world.heal()
        group.catch_up(leader)
        self._campaign_in_minority(group, [leader, follower])

    @situation("a follower is asked for a change, and a removed server is added again", requirement=3)
    def server_added_again(self) -> None:
        group = self.start(4, "FirstGroup")
        group.append()
        leader, follower, _ = group.elect()
        for request in (AddServer(leader), RemoveServer("n4")):
            attempt = group.clients.request("c1", follower, request)
            self.expect(
                group.wait_until(functools.partial(getattr, attempt, "response"), ELECTION_WINDOW_S),
                sentence=f"the follower {follower} did not answer {request!r}",
                about=Last("deliver", follower, peer="c1"),
            )
            self._change(group, request)
        for server in (follower, leader):
            self._change(group, RemoveServer(server))
            group.append(count=2)
            self._change(group, AddServer(server))
            group.append(group.hand_over(server))
            self.world.heal()

    @situation("a leader that removes a server, or itself, reaches only one follower and restarts", requirement=2)
    def removed_server_does_not_count(self) -> None:
        for removes_itself in (False, True):
            group = self.start(3, "FirstGroup")
            group.append()
            leader, follower, _ = group.elect()
            self.world.partition([leader] if removes_itself else [leader, follower])
            group.clients.request("c1", leader, RemoveServer(leader if removes_itself else follower))
            group.wait(ROUND_TRIP_S)
            group.submit(leader)
            group.wait(COMMIT_ANNOUNCED_S)
            self._await_change(group, leader)
            group.reboot([leader])
            self.world.partition([leader, follower])
            group.wait(ELECTION_WINDOW_S)

    @situation("the configuration changes while an entry is on its way to a majority of the old members", requirement=2)
    def change_overtakes_entry(self) -> None:
        for is_addition in (True, False):
            group = self.start(4, "FirstGroup")
            group.append()
            leader, follower, _ = group.elect()
            self.world.partition([leader, follower])
            fault = self.world.hold(what="append_entries", selects=lambda packet: packet.type == "append_entries")
            group.submit(leader, self.random.randint(1, 3))
            group.wait(ROUND_TRIP_S)
            group.wait_until(functools.partial(len, fault.held), COMMIT_ANNOUNCED_S)
            # After either change, these two servers are no longer a majority.
            group.clients.request("c1", leader, AddServer("n4") if is_addition else RemoveServer(follower))
            group.wait(ROUND_TRIP_S)
            self.world.lift(fault)
            self._await_change(group, leader)
            group.wait_until(functools.partial(group.has_caught_up, follower), COMMIT_ANNOUNCED_S)
            group.wait(COMMIT_ANNOUNCED_S)

    @situation("a leader removes itself while nothing fails", requirement=3)
    def undisturbed_self_removal(self) -> None:
        group = self.start(3, "FirstGroup")
        group.append()
        group.wait(0.5)
        leader, *followers = group.elect()
        attempt = group.clients.request("c1", leader, RemoveServer(leader))
        self.expect(
            group.wait_until(lambda: attempt.response, 2 * ELECTION_WINDOW_S),
            sentence=f"{leader} did not answer the request to remove itself, although nothing had failed",
            nodes=[leader],
            about=Deadline(),
        )
        self._change(group, RemoveServer(leader))
        group.append(followers)

    @situation("the members and the connected majority change at random", requirement=2)
    def random_majorities(self) -> None:
        steps = {"depose": 2, "promote": 2, "replay": 1, "restart": 1, "crash_at_save": 1} | MEMBERSHIP_STEPS
        self.run_walk(MembershipWalk, steps, 5, "FirstGroup")
        self.run_walk(MembershipWalk, steps | SNAPSHOT_STEPS, 5, "CompactingGroup")

    @situation("membership changes under random crashes and network faults", requirement=2)
    def random_faults(self) -> None:
        self.run_random_plan(5, "CompactingGroup", REQUESTS | MEMBERSHIP_CHANGES)
        self.probe_promises("CompactingGroup", finish=self._add_and_remove)
        self._probe_sessions()

    def _add_and_remove(self, group: Group, server: str) -> None:
        for request in _changes_around(server):
            self._change(group, request)
            group.append()

    def _probe_sessions(self) -> None:
        """Require that no change ends a session. This milestone does not demand sessions of a class that lacks them."""
        try:
            self._retry_across(_changes_around("n1"), successors=("n1", "n4"))
        except (BrokenInvariant, Violated):
            failed = self.world
            if self._has_sessions():
                self.world = failed
                raise
            self.start()  # A run must not end with a simulation that has failed.

    def _has_sessions(self) -> bool:
        """Return whether each server recognizes a retry while the members stay the same."""
        try:
            self._retry_across([], successors=FIRST_GROUP)
        except (BrokenInvariant, Violated):
            return False
        return True

    def _retry_across(self, changes: Sequence[AddServer | RemoveServer], successors: Sequence[str]) -> None:
        """Retry one request after each change, and then at each successor. No server restarts or takes a snapshot."""
        group = self.start(5, "FirstGroup")
        group.append()
        operation = group.clients.operation("c2", has_session=True)
        for _ in range(2):
            group.retry(operation)
        for request in changes:
            self._change(group, request)
            group.retry(operation)
        for successor in successors:
            group.retry(operation, group.hand_over(successor))
            self.world.heal()

    def recover(self, runner: PlanRunner, generator: random.Random) -> None:
        """Require progress from all servers. Changes may be pending, so no smaller set is certain to be a majority."""
        runner.end_faults()
        runner.group.append(self.world.servers)
