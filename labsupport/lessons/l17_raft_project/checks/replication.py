"""The check of milestone 17.2: the group replicates a log, and clients see linearizable results."""

from __future__ import annotations

import functools
from typing import Any, ClassVar

from labsupport.checks.run import production_case, situation
from labsupport.lessons.l17_raft_project.checks.clients import Attempt
from labsupport.lessons.l17_raft_project.checks.group import (
    COMMIT_ANNOUNCED_S,
    ELECTION_WINDOW_S,
    PROGRESS_TIMEOUT_S,
    REQUEST_TIMEOUT_S,
    ROUND_TRIP_S,
    Group,
)
from labsupport.lessons.l17_raft_project.checks.milestone import Milestone
from labsupport.lessons.l17_raft_project.checks.random_faults import CLIENTS, REQUESTS, PlanRunner
from labsupport.lessons.l17_raft_project.checks.store_walk import STORE_STEPS, StoreWalk
from labsupport.lessons.l17_raft_project.checks.variants import FIRST_GROUP, SECOND_GROUP
from labsupport.lessons.l17_raft_project.checks.violations import Rule
from labsupport.lessons.l17_raft_project.checks.walks import (
    REPLICATION_STEPS,
    QuorumWalk,
)
from labsupport.lessons.l17_raft_project.contract import (
    AppendEntries,
    ClientRequest,
    CompareAndSet,
    ReadKey,
    WriteKey,
    as_client_request,
)
from labsupport.sim.evidence import Deadline
from labsupport.sim.scripted import Packet
from labsupport.sim.scripted_faults import PERMANENT_FAULTS

LONG_BACKLOG = 40  # This many entries exceed a typical limit on the size of one AppendEntries message.


class ReplicationCheck(Milestone):
    """Test log replication and the responses to clients. No server restarts, and no client has a session."""

    passed = "the logs stayed consistent, and clients saw linearizable results under partitions and message faults"
    has_restarts = False
    diagnoses: ClassVar = {
        Rule.TRUE_ACKNOWLEDGEMENT: "false_acknowledgement",
        Rule.COMMIT_QUORUM: "commits_without_majority",
        Rule.COMMIT_OWN_TERM: "commits_earlier_term",
        Rule.FRESH_READ: "serves_stale_read",
        Rule.TRUE_REFUSAL: "false_refusal",
    }

    @situation("a client uses the default key-value store", requirement=2)
    def default_state_machine(self) -> None:
        group = self.start(3, "Default")
        value = self.random.randint(10, 99)
        exchanges: list[tuple[Any, str, dict[str, Any]]] = [
            (ClientRequest(["write", "x", value]), "client_response", {"result": None}),
            (ClientRequest(["cas", "x", value + 1, 0]), "client_response", {"result": False}),
            (ClientRequest(["read", "x"], read_only=True), "client_response", {"result": value}),
            (WriteKey("y", value), "write_ok", {}),
            (CompareAndSet("y", value, value + 1), "cas_ok", {}),
            (ReadKey("y"), "read_ok", {"value": value + 1}),
        ]
        for request, wire_type, fields in exchanges:
            response = group.call(request)
            self.expect(
                (response.type, response.fields) == (wire_type, fields),
                sentence=f"{response.sender} answered {request!r} with {response.type} {response.fields} "
                f"instead of {wire_type} {fields}",
                about=response,
                requirement="own result" if isinstance(request, ClientRequest) else "maelstrom",
            )

    @situation("concurrent requests go to a custom state machine", requirement=2)
    def concurrent_requests(self) -> None:
        group = self.start()
        group.append(count=2)
        group.wait(0.5)
        leader, *_ = group.elect()
        attempts = group.submit(leader, LONG_BACKLOG) + group.submit(leader, 2, is_read=True)
        self.expect(
            group.wait_until(lambda: all(attempt.has_result for attempt in attempts), PROGRESS_TIMEOUT_S),
            sentence=f"the leader {leader} completed only {sum(attempt.has_result for attempt in attempts)} "
            f"of {len(attempts)} concurrent requests, although nothing had failed",
            about=[leader, Deadline()],
            requirement="completion",
        )

    @situation("a client sends a request to a follower", requirement=3)
    def request_to_follower(self) -> None:
        group = self.start()
        group.append()
        self._expect_hint(group)

    def _expect_hint(self, group: Group, position: int = 1) -> None:
        group.wait(0.5)
        leader, *followers = group.elect()
        follower = followers[position]
        (attempt,) = group.submit(follower)
        group.wait_until(lambda: attempt.response, REQUEST_TIMEOUT_S)
        hint = attempt.response and attempt.response.fields.get("leader_hint")
        self.expect(
            attempt.has_result or hint == leader,
            sentence=f"the follower {follower} did not answer a request with NotLeader(leader_hint={leader!r})",
            nodes=["c1"],
            about=attempt.response or [follower, Deadline()],
        )
        group.read()

    @situation("a group has a single server", requirement=2)
    def single_server(self) -> None:
        group = self.start(1)
        group.append(count=2)
        group.read()

    @situation("two groups share a network", requirement=2)
    def two_groups_share_network(self) -> None:
        self.start_two_groups()
        first = Group(self.world, FIRST_GROUP, FIRST_GROUP)
        second = Group(self.world, SECOND_GROUP, SECOND_GROUP, first_number=101)
        for group in (first, second, first, second):
            group.append()

    @situation("an isolated leader receives requests", requirement=6)
    def requests_to_isolated_leader(self) -> None:
        group = self.start()
        group.append()
        leader, *followers = group.elect()
        with group.reassuring(leader):
            # The leader is thus still waiting for the responses that arrive after its read.
            fault = self.world.drop(what=f"the messages to {leader}", selects=lambda packet: packet.receiver == leader)
            group.wait(COMMIT_ANNOUNCED_S)
            self.world.partition(followers)
            self.world.lift(fault)
            # The next leader may put a no-op at the index of the first append, and a command at that of the second.
            attempts = group.submit(leader, 2)
            group.wait(0.1)
            self.expect(
                not _any_result(attempts),
                sentence=f"{leader} returned the result of an append that no other server had received",
                misconception="commits_without_majority",
                nodes=[leader],
                about=[attempt.response for attempt in attempts if attempt.has_result][:1],
            )
            group.append(followers)
        group.submit(leader, is_read=True)
        group.wait(0.02)
        # Responses that were sent before the read began do not prove that the leader still leads.
        old_responses = [group.sent("append_entries_response", by=follower, to=leader)[-1] for follower in followers]
        self.world.redeliver(what=f"the last responses to {leader}", packets=old_responses)
        with self.blaming("commits_without_majority", Rule.ONE_ORDER, given=lambda: _any_result(attempts)):
            group.wait(0.1)
        # The new leader's entries now replace the one whose client is still waiting.
        self.world.heal()
        with self.blaming("result_of_another_entry", Rule.OWN_RESULT):
            group.catch_up(leader)
            group.wait(0.2)

    @situation("a follower that lacks committed entries campaigns first", requirement=4)
    def lagging_candidate(self) -> None:
        group = self.start()
        leader, follower, laggard = group.elect()
        self.world.partition([leader, follower])
        group.append([leader, follower], count=3)
        self.world.partition([follower, laggard])
        with self.blaming("ignores_election_restriction", Rule.ELECTION_RESTRICTION), group.duplicating_elections():
            group.challenge(laggard, follower)

    @situation("a request with a high commit index ends before a follower's uncommitted entries", requirement=5)
    def commit_index_beyond_end_of_request(self) -> None:
        group = self.start()
        old_leader, *majority = self._diverge(group, uncommitted=3, committed=3)
        group.wait(COMMIT_ANNOUNCED_S)
        monitor = group.monitor
        leadership = monitor.leader(majority)
        old_ends = [one.end for one in monitor.leaderships.values() if one.server == old_leader]
        self.world.reached("two leaders have different logs", leadership and old_ends)
        if leadership is None or not old_ends:
            return
        # Whether a leader ever sends such a request depends on its design, so the check sends one in its name.
        shared = monitor.seen.common_prefix(max(old_ends), leadership.end)
        heartbeat = AppendEntries(
            leadership.term,
            prev_log_index=shared.log_index,
            prev_log_term=shared.term,
            entries=[],
            leader_commit=monitor.committed.log_index,
        )
        self.world.remark(f"carries a heartbeat that the check sends to {old_leader} for {leadership.server}")
        self.world.heal()
        self.world.send(leadership.server, old_leader, heartbeat)
        fault = self.world.drop(
            what=f"all other messages to and from {old_leader}",
            selects=lambda packet: old_leader in (packet.sender, packet.receiver),
        )
        with self.blaming("commits_unverified_entries", Rule.ONE_ORDER):
            group.wait(0.05)
        self.world.lift(fault)
        with self.blaming("ignores_election_restriction", Rule.ELECTION_RESTRICTION):
            group.append(group.hand_over(old_leader))

    @situation("a server with a longer but older log campaigns first", requirement=4)
    def candidate_log_longer_but_older(self) -> None:
        group = self.start()
        old_leader, new_leader, follower = self._diverge(group, uncommitted=5, committed=1)
        self.world.partition([old_leader, follower])
        with self.blaming("ignores_election_restriction", Rule.ELECTION_RESTRICTION), group.duplicating_elections():
            is_running = group.challenge(old_leader, follower)
        if is_running:
            self.world.heal()
            group.catch_up(new_leader)

    @situation("a server with uncommitted entries rejoins an idle leader", requirement=8)
    def diverged_server_rejoins_idle_leader(self) -> None:
        group = self.start()
        group.append()
        old_leader, *followers = group.elect()
        self.world.partition(followers)
        group.submit(old_leader, 3)
        group.elect(followers)
        self.world.heal()
        group.elect()
        group.catch_up(old_leader)

    @situation("a server's uncommitted entries are replaced, and it becomes the leader", requirement=8)
    def elected_after_entries_are_replaced(self) -> None:
        for uncommitted, committed in ((6, 1), (2, 4), (3, LONG_BACKLOG)):
            group = self.start()
            old_leader, *majority = self._diverge(group, uncommitted, committed)
            # After another election, the leader starts probing at the end of its log and has to back up.
            self.world.partition()
            group.wait(ELECTION_WINDOW_S)
            self.world.partition(majority)
            group.append(majority)
            self.world.heal()
            group.append(group.hand_over(old_leader))

    def _diverge(self, group: Group, uncommitted: int, committed: int) -> list[str]:
        """Let an isolated leader and its successor append different entries. Return both and the third server."""
        group.append()
        old_leader, *followers = group.elect()
        self.world.partition(followers)
        group.submit(old_leader, uncommitted)
        new_leader, follower = group.elect(followers)
        group.submit(new_leader, committed - 1)
        group.append(followers)
        return [old_leader, new_leader, follower]

    @situation("old AppendEntries messages arrive again", requirement=5)
    def delayed_append_entries(self) -> None:
        group = self.start()
        leader, follower, laggard = group.elect()
        group.append()
        old_requests = group.sent("append_entries", by=leader, to=follower)
        self.world.partition([leader, follower])
        group.append([leader, follower], count=2)
        self.world.partition([follower, laggard])
        with_entries = [packet for packet in old_requests if packet.fields["entries"]]
        self.world.reached("an old request has entries", with_entries)
        self.world.redeliver(
            what=f"earlier append_entries to {follower}", packets=[*old_requests[-1:], *with_entries[-1:]]
        )
        with self.blaming("truncates_matching_entries", Rule.KEEP_ACKNOWLEDGED):
            group.favor(follower)
        group.read([follower, laggard])

    @situation("a leader is deposed while its entry is still being replicated", requirement=3)
    def deposed_with_pending_request(self) -> None:
        group = self.start()
        group.append()
        leader, *followers = group.elect()
        self.world.drop(what=f"the messages to {leader}", selects=lambda packet: packet.receiver == leader)
        group.replicate(leader, followers[0])
        self.world.partition(followers)
        group.append(followers)
        self.world.end_faults()
        group.catch_up(leader)
        self._depose_amid_requests(group)

    def _depose_amid_requests(self, group: Group) -> None:
        """Depose a leader while it may be collecting requests for a batch. It then follows, and leads again."""
        leader, *followers = group.elect()
        self.world.partition(followers)
        with group.reassuring(leader):
            group.append(followers)
            # The requests take longer to arrive than they are apart, so the news comes right after one of them.
            for _ in range(6):
                group.submit(leader)
                group.wait(0.001)
        if news := group.sent("append_entries", to=leader)[-1:]:
            self.world.redeliver(what=f"append_entries to {leader}", packets=news)
        group.wait(ROUND_TRIP_S)
        group.isolate_until_campaigns([leader])
        self.world.heal()
        group.append(group.hand_over(leader))
        self.world.heal()
        group.elect()
        for position in (0, 1):
            self._expect_hint(group, position)

    @situation("an entry is overwritten on its leader, and then committed from a follower's log", requirement=3)
    def overwritten_entry_survives_on_follower(self) -> None:
        group = self.start(5)
        group.append()
        leader, witness, *majority = group.elect()
        self.world.partition([leader, witness], majority)
        fault = self.world.drop(
            what="append_entries within the majority",
            selects=lambda packet: packet.type == "append_entries" and packet.receiver in majority,
        )
        group.replicate(leader, witness)
        group.wait_until(lambda: group.leader(majority), 3 * ELECTION_WINDOW_S)
        self.world.reached("a rival is elected", group.leader(majority))
        rival = group.leader(majority) or majority[0]
        self.world.partition([leader, rival])
        group.replicate(rival, leader)
        group.wait(COMMIT_ANNOUNCED_S)
        # The witness has the longest log of the remaining three servers, so only it can win.
        survivors = group.others(leader, rival)
        self.world.partition(survivors)
        self.world.lift(fault)
        group.append(survivors)

    @situation("a new leader receives a read before it knows the commit index", requirement=7)
    def read_at_new_leader(self) -> None:
        # A follower with a backlog can confirm the leadership before it has received the new leader's first entry.
        for backlog in (0, LONG_BACKLOG):
            self._read_after_failover(self.start(), backlog)
        # A commit in its earlier term does not tell a re-elected leader the commit index.
        for backlog in (0, LONG_BACKLOG):
            group = self.start()
            group.lead_in_turn()
            self._read_after_failover(group, backlog)

    def _read_after_failover(self, group: Group, backlog: int) -> None:
        group.append()
        leader, *followers = group.elect()
        if backlog:
            self.world.partition([leader, followers[0]])
            group.submit(leader, backlog)
            group.append([leader, followers[0]])
        commit_index = group.monitor.leaderships[max(group.monitor.leaderships)].end.log_index
        self.world.drop(
            what=f"the new commit index of {leader}",
            selects=lambda packet: packet.sender == leader and packet.fields.get("leader_commit", 0) > commit_index,
        )
        (attempt,) = group.submit(leader)
        group.wait_until(lambda: attempt.response, REQUEST_TIMEOUT_S)
        self.world.reached("only the leader knows of a commit", attempt.has_result)
        self.world.crash(leader)
        self.world.heal()
        # Slow acknowledgements let the read arrive before the new leader can commit an entry.
        self.delay_acknowledgements()
        group.read(followers)

    @situation("a re-elected leader replicates entries of its earlier term (figure 8)", requirement=6)
    def reelected_leader_with_entries_of_earlier_term(self) -> None:
        for backlog in (1, LONG_BACKLOG):
            self._play_figure_8(backlog)

    def _play_figure_8(self, backlog: int) -> None:
        group = self.start()
        group.append()
        first, *followers = group.elect()
        self.world.partition(followers)
        first_term = max(group.monitor.leaderships)
        group.submit(first, backlog)
        # The second leader appends an entry at the same index, which reaches no other server either.
        fault = self.world.drop(what="all append_entries", selects=lambda packet: packet.type == "append_entries")
        group.wait_until(lambda: group.leader(followers), 3 * ELECTION_WINDOW_S)
        second = group.leader(followers) or followers[0]
        (third,) = group.others(first, second)
        self.world.partition([first, third])
        group.submit(second)
        group.wait(0.02)
        self.world.lift(fault)
        # Only entries of the first term get through, so the first leader must not commit them.
        fault = self.world.drop(
            what="append_entries with entries of the sender's term, once a follower's log matches",
            selects=lambda packet: (
                _has_entry_of_own_term(packet) and _has_matched(group, packet, after_term=first_term)
            ),
        )
        group.wait(2 * ELECTION_WINDOW_S)
        terms = [one.term for one in group.monitor.leaderships.values() if one.server == first]
        self.world.reached("the first leader is re-elected", max(terms) > first_term)
        self.world.lift(fault)
        self.world.partition([second, third])
        group.append([second, third])
        self.world.heal()
        group.catch_up(first)

    @situation("a re-elected leader receives acknowledgements from its earlier term", requirement=6)
    def stale_acknowledgements(self) -> None:
        # A design may put requests that arrive together into one entry, whose index the next term soon passes.
        for pause_s in (0.0, 0.01):
            self._acknowledge_in_earlier_term(pause_s)

    def _acknowledge_in_earlier_term(self, pause_s: float) -> None:
        group = self.start(5)
        group.append()
        leader, witness, *majority = group.elect()
        self.world.partition([leader, witness], majority)
        for _ in range(12):
            group.submit(leader)
            if pause_s:
                group.wait(pause_s)
        group.append(majority)
        old_responses = group.sent("append_entries_response", by=witness, to=leader)
        self.world.partition([leader, *majority])
        leader, follower, _ = group.hand_over(leader, [leader, *majority])
        self.world.partition([leader, follower])
        group.replicate(leader, follower)
        self.world.redeliver(what=f"the old acknowledgements of {witness}", packets=old_responses[-2:])
        group.wait(0.2)
        self.world.heal()
        group.append()

    @situation("a leader of four or five keeps only one follower, whose messages arrive twice", requirement=6)
    def leader_with_one_follower(self) -> None:
        for servers in (4, 5):
            group = self.start(servers)
            group.append()
            group.read()
            leader, follower, *rest = group.elect()
            self.world.partition([leader, follower], rest)
            self.world.interfere(
                description=f"duplicates the messages from {follower}",
                selects=functools.partial(_is_from, follower),
                delays_s=lambda: [0.0, 0.001],
            )
            with group.reassuring(leader):
                if servers == 5:
                    group.append(rest)
                    group.read_with_old_confirmations(leader)
                group.replicate(leader, follower)
                group.wait(COMMIT_ANNOUNCED_S)

    @situation("a leader is deposed twice, and receives a read and the responses from its first term", requirement=7)
    def read_with_confirmations_of_earlier_term(self) -> None:
        group = self.start(3)
        for _ in range(3):
            group.read()
        leader, *followers = group.elect()
        confirmations = group.last_messages_to(leader)
        self.world.partition(followers)
        group.append(followers)
        self.world.heal()
        group.append(group.hand_over(leader))
        self.world.partition(followers)
        with group.reassuring(leader):
            group.append(followers)
            group.submit(leader, is_read=True)
            group.wait(ROUND_TRIP_S)
            self.world.redeliver(what=f"the messages to {leader} in its first term", packets=confirmations)
            group.wait(COMMIT_ANNOUNCED_S)

    @situation("a server with conflicting entries receives other parts of the leader's log", requirement=5)
    def parts_of_log_to_diverged_server(self) -> None:
        group = self.start()
        old_leader, *_ = self._diverge(group, uncommitted=self.random.randint(3, 6), committed=3)
        group.wait(COMMIT_ANNOUNCED_S)
        for _ in range(3):
            group.send_part_of_log(old_leader, self.random)
            group.wait(COMMIT_ANNOUNCED_S)
        group.isolate_until_campaigns([old_leader])

    @situation("an idle leader repairs 40 conflicting entries", requirement=8)
    def long_conflict(self) -> None:
        group = self.start()
        _, *majority = self._diverge(group, uncommitted=LONG_BACKLOG, committed=LONG_BACKLOG)
        # The next leader starts probing at the end of its log, and has to back up over the whole conflict.
        self.world.partition()
        group.wait(ELECTION_WINDOW_S)
        self.world.partition(majority)
        group.append(majority)
        self.world.heal()
        group.expect_applied()

    @situation("a candidate, and a follower that has missed the election, receive requests", requirement=3)
    def requests_to_bystander(self) -> None:
        group = self.start()
        self.world.drop(
            what="request_vote to and from n3",
            selects=lambda packet: packet.type == "request_vote" and "n3" in (packet.sender, packet.receiver),
        )
        group.append()
        self._expect_hint(group)
        group.isolate_until_campaigns(["n3"])
        group.submit("n3")
        group.isolate_until_campaigns(["n3"])

    @situation("several clients send the same compare-and-set at once", requirement=2)
    def identical_requests(self) -> None:
        group = self.start(3, "Default")
        group.call(WriteKey("x", 0))
        group.wait(0.5)
        leader, *_ = group.elect()
        attempts = [group.clients.request(client, leader, ClientRequest(["cas", "x", 0, 1])) for client in CLIENTS * 2]
        group.wait_until(lambda: all(attempt.response for attempt in attempts), PROGRESS_TIMEOUT_S)
        results = [attempt.response.fields.get("result") for attempt in attempts if attempt.response]
        self.expect(
            (results.count(True), results.count(False)) == (1, len(attempts) - 1),
            sentence=f"{len(attempts)} requests tried to change x from 0 to 1, so exactly one must return True and "
            f"the others False, but the results were {results}",
            about=[attempt.response or Deadline() for attempt in attempts],
        )

    @situation("a deposed leader receives commands that would not change its outdated store", requirement=7)
    def harmless_commands_at_deposed_leader(self) -> None:
        group = self.start(3, "Default")
        group.call(WriteKey("x", 1))
        group.call(ReadKey("x"))
        leader, *followers = group.elect()
        self.world.partition(followers)
        with group.reassuring(leader):
            for key in ("x", "y"):
                group.call(WriteKey(key, 2), followers)
            requests: list[Any] = [ReadKey("x"), ReadKey("y"), CompareAndSet("x", 2, 3), WriteKey("x", 1)]
            requests += [as_client_request(request) for request in requests]
            self.random.shuffle(requests)
            attempts = [group.clients.request("c1", leader, request) for request in requests]
            group.wait(COMMIT_ANNOUNCED_S)
        for attempt in attempts:
            self.expect(
                not attempt.has_result,
                sentence=f"the isolated {leader} returned a result for {attempt.request!r}, "
                "although a new leader had changed that key",
                nodes=[leader],
                about=attempt.response,
            )

    @situation("clients send random commands to the key-value store", requirement=2)
    def random_commands(self) -> None:
        self.run_walk(StoreWalk, STORE_STEPS, 3, "Default")

    @situation("the connected majority changes at random", requirement=2)
    def random_majorities(self) -> None:
        for servers in (3, self.random.choice([4, 5, 5])):
            self.run_walk(QuorumWalk, REPLICATION_STEPS, servers, "Journaled")

    @situation("three servers under random requests and network faults", requirement=2)
    def random_faults(self) -> None:
        self.run_random_plan(3, "Journaled", REQUESTS)

    @situation(
        "two, four or five servers under random requests and network faults",
        formerly="five servers under random requests and network faults",
        requirement=2,
    )
    def random_faults_with_other_sizes(self) -> None:
        self.run_random_plan(self.random.choice([2, 4, 5]), "Journaled", REQUESTS)
        self.probe_promises("Journaled")

    @production_case("the servers outside a healthy majority stay connected in part or in one direction")
    def lasting_partial_faults(self) -> None:
        for servers in (3, 4, 5):
            group = self.start(servers)
            group.append()
            runner = PlanRunner(group)
            for faults in (["deaf"], PERMANENT_FAULTS):
                runner.heal_majority(self.random, faults)
                # A partially connected server may be able to lead, so the client tries any leader.
                group.append()


def _is_from(server: str, packet: Packet) -> bool:
    return packet.sender == server


def _any_result(attempts: list[Attempt]) -> bool:
    return any(attempt.has_result for attempt in attempts)


def _has_entry_of_own_term(packet: Packet) -> bool:
    entries = packet.fields["entries"] if packet.type == "append_entries" else []
    return any(entry["term"] == packet.fields["term"] for entry in entries)


def _has_matched(group: Group, packet: Packet, after_term: int) -> bool:
    """Return whether a leader's message is from a term after `after_term` in which its receiver has acknowledged."""
    term = packet.fields["term"]
    return term > after_term and packet.receiver in group.monitor.leaderships[term].match_index
