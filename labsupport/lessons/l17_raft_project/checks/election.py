"""The check of milestone 17.1: each term has at most one leader, and a connected majority elects one."""

from __future__ import annotations

import functools
import random
from typing import ClassVar

from labsupport.checks.run import production_case, situation
from labsupport.lessons.l17_raft_project.checks.group import ELECTION_WINDOW_S, ROUND_TRIP_S, Group
from labsupport.lessons.l17_raft_project.checks.milestone import Milestone
from labsupport.lessons.l17_raft_project.checks.monitor import FIELD_TYPES
from labsupport.lessons.l17_raft_project.checks.obligations import CONSENT_FIELDS
from labsupport.lessons.l17_raft_project.checks.random_faults import PlanRunner
from labsupport.lessons.l17_raft_project.checks.variants import FIRST_GROUP, SECOND_GROUP
from labsupport.lessons.l17_raft_project.checks.violations import Rule, listed
from labsupport.lessons.l17_raft_project.checks.voter_walk import VOTER_STEPS, VoterWalk
from labsupport.lessons.l17_raft_project.contract import (
    AppendEntries,
    AppendEntriesResponse,
    RequestVote,
    RequestVoteResponse,
)
from labsupport.sim.evidence import Deadline, Last
from labsupport.sim.scripted import Packet

LATER_TERM_GOAL = "a response has a later term"
MAX_HEARTBEATS_PER_S = 50
MIN_HEARTBEATS_PER_S = 8  # A leader may wait for the response before it starts the longest interval of 100 ms.
UNANSWERED_HEARTBEATS = 3  # This many may still be in flight, or wait for a save.
SHORTEST_TIMEOUT_S = 0.095  # A timeout of 150 ms that is counted in ticks of 50 ms can end one tick early.


class ElectionCheck(Milestone):
    """Test elections. No server restarts and no client sends a request."""

    passed = "every term had at most one leader, and every connected majority elected one"
    has_restarts = False
    diagnoses: ClassVar = {
        Rule.STALE_REQUEST: "accepts_stale_term",
        Rule.STEP_DOWN: "never_steps_down",
        Rule.ONE_VOTE: "grants_second_vote",
        Rule.ELECTION_QUORUM: "miscounts_votes",
        Rule.TERM_ORDER: "lowers_its_term",
    }

    @situation("three servers start, and nothing fails", requirement=5)
    def no_faults(self) -> None:
        group = self.start(3, "Default")
        with self.blaming("identical_timeouts", Rule.PROGRESS, given=lambda: _campaign_in_lockstep(group)):
            group.elect()
        self._expect_stable_leader(group, misconception="needless_elections")

    def _expect_stable_leader(self, group: Group, misconception: str) -> None:
        # An election that was already under way may still replace the first leader.
        group.wait(0.5)
        leader, *followers = group.elect()
        began_s = self.world.now_s
        term = group.monitor.term_of(leader)
        if stale := [packet for packet in group.sent("append_entries", to=leader) if packet.fields["term"] < term]:
            self.world.redeliver(what="a heartbeat of an earlier term", packets=stale[-1:])
        group.wait(2.0)
        candidates = {packet.sender for packet in group.sent("request_vote", since_s=began_s)}
        self.expect(
            not candidates,
            sentence=f"{listed(candidates)} started an election although {leader} was leading and nothing had failed",
            misconception=misconception,
            about=group.sent("request_vote", since_s=began_s)[:1],
        )
        for follower in followers:
            self._expect_heartbeats(group, leader, follower, began_s)

    def _expect_heartbeats(self, group: Group, leader: str, follower: str, began_s: float) -> None:
        heartbeats = len(group.sent("append_entries", by=leader, to=follower, since_s=began_s))
        self.expect(
            heartbeats <= 2 * MAX_HEARTBEATS_PER_S + 1,
            sentence=f"the idle leader {leader} sent {follower} {heartbeats} heartbeats in 2 s, "
            f"but at most {MAX_HEARTBEATS_PER_S} per second are allowed",
            about=Last("send", leader, "append_entries", follower),
            requirement="heartbeats",
        )
        self.expect(
            heartbeats >= 2 * MIN_HEARTBEATS_PER_S,
            sentence=f"the idle leader {leader} sent {follower} only {heartbeats} heartbeats in 2 s, "
            "but it must send one at least every 100 ms",
            about=[leader, Deadline()],
            requirement="heartbeats",
        )
        responses = len(group.sent("append_entries_response", by=follower, since_s=began_s))
        self.expect(
            responses >= heartbeats - UNANSWERED_HEARTBEATS,
            sentence=f"{follower} answered only {responses} of {heartbeats} heartbeats",
            about=Last("deliver", follower, "append_entries"),
            requirement="heartbeats",
        )

    @situation("two leaders in a row crash in a group of five", requirement=8)
    def two_leaders_crash_in_turn(self) -> None:
        group = self.start(5, "Default")
        survivors = group.elect()
        for _ in range(2):
            self.world.crash(survivors[0])
            survivors = group.elect(survivors[1:])

    @situation("an isolated leader is replaced and then reconnects", requirement=7)
    def isolated_leader_reconnects(self) -> None:
        group = self.start(3, "Default")
        old_leader, *followers = group.elect()
        old_term = max(group.monitor.leaderships)
        self.world.partition(followers)
        group.elect(followers)
        self.world.heal()
        group.wait(1.0)
        began_s = self.world.now_s
        group.wait(0.3)
        heartbeats = group.sent("append_entries", by=old_leader, since_s=began_s)
        self.expect(
            all(packet.fields["term"] > old_term for packet in heartbeats),
            sentence=f"{old_leader} still acted as the leader of term {old_term} a second after it had "
            "rejoined a later term",
            misconception="never_steps_down",
            nodes=[old_leader],
            about=heartbeats[:1],
        )
        group.elect()

    @situation("a leader learns of a later term only from a response", requirement=7)
    def later_term_only_in_response(self) -> None:
        group = self.start(3, "Default")
        group.elect()
        # An election timer that the leader set as a candidate expires in this time.
        group.wait(ELECTION_WINDOW_S)
        old_leader, *followers = group.elect()
        old_term = max(group.monitor.leaderships)
        self.world.partition(followers)
        group.elect(followers)
        self.world.drop(
            what=f"the messages to {old_leader}, except for append_entries_response",
            selects=lambda packet: packet.receiver == old_leader and packet.type != "append_entries_response",
        )
        self.world.heal()
        healed_s = self.world.now_s
        is_answered = group.wait_until(
            lambda: group.sent("append_entries_response", to=old_leader, since_s=healed_s), ELECTION_WINDOW_S
        )
        if not self.world.reached("the old leader receives a response", is_answered):
            return
        group.wait(0.15)
        began_s = self.world.now_s
        self.world.partition(followers)
        group.wait(2 * ELECTION_WINDOW_S)
        self.expect(
            not group.sent("append_entries", by=old_leader, since_s=began_s),
            sentence=f"{old_leader} still acted as the leader of term {old_term} after a response had shown it "
            "a later term",
            misconception="never_steps_down",
            nodes=[old_leader],
            about=group.sent("append_entries", by=old_leader, since_s=began_s)[:1],
        )
        # Any message counts, because an election may begin with a pre-vote.
        self.expect(
            any(packet.sender == old_leader and packet.at_s >= began_s for packet in self.world.packets.values()),
            sentence=f"{old_leader} stepped down and then heard from no leader for {2 * ELECTION_WINDOW_S:g} s, "
            "but it started no election",
            misconception="election_timer_stopped",
            nodes=[old_leader],
            about=Deadline(),
        )

    @situation("four servers are split into two pairs", requirement=4)
    def partition_without_majority(self) -> None:
        group = self.start(4, "Default")
        self.world.partition(["n1", "n2"], ["n3", "n4"])
        group.wait(2 * ELECTION_WINDOW_S)
        self.world.heal()
        group.elect()

    @situation("two groups share a network", requirement=1)
    def two_groups_share_network(self) -> None:
        self.start_two_groups()
        groups = [Group(self.world, members, members) for members in (FIRST_GROUP, SECOND_GROUP)]
        groups[0].wait_until(lambda: self.world.packets, ELECTION_WINDOW_S)
        for group in groups:
            self._expect_separate_groups()
            group.elect()
        self._expect_separate_groups()

    def _expect_separate_groups(self) -> None:
        for packet in self.world.packets.values():
            self.expect(
                (packet.sender in FIRST_GROUP) == (packet.receiver in FIRST_GROUP),
                sentence=f"{packet.sender} sent {packet.type} to {packet.receiver}, "
                "which is not in its initial_members",
                misconception="ignores_initial_members",
                about=packet,
            )

    @situation("two candidates request a vote in the same term", requirement=3)
    def two_candidates_in_one_term(self) -> None:
        self._vote_and_meet_rival(self.start_alone(3), with_heartbeat=False)

    @situation("a voter hears from the leader, and then from another candidate of that term", requirement=3)
    def rival_vote_request_after_heartbeat(self) -> None:
        self._vote_and_meet_rival(self.start_alone(5), with_heartbeat=True)

    def _vote_and_meet_rival(self, group: Group, *, with_heartbeat: bool) -> None:
        term = self.random.randint(20, 30)
        # A server may ignore candidates for some time after it starts, and then gets a second term.
        for _ in range(2):
            self.world.send("n2", "n1", RequestVote(term, last_log_term=0, last_log_index=0))
            group.wait(0.02)
            if with_heartbeat:
                self.world.send("n2", "n1", _heartbeat(term))
            self._request_vote_repeatedly(group, "n3", term)
            responses = group.sent("request_vote_response", to="n2")
            if self.world.reached("n1 votes", any(one.fields["vote_granted"] for one in responses)):
                return
            term = max(term, group.monitor.term_of("n1")) + 2

    @situation("a candidate loses, and then hears from another candidate of that term", requirement=3)
    def rival_vote_request_after_lost_election(self) -> None:
        group = self.start_candidate(5)
        if self.await_candidacy(group):
            term = group.sent("request_vote")[-1].fields["term"]
            self.world.send("n2", "n1", _heartbeat(term))
            self._request_vote_repeatedly(group, "n3", term)

    def _request_vote_repeatedly(self, group: Group, candidate: str, term: int) -> None:
        # A server may ignore candidates for some time after a heartbeat, so one request is not enough.
        for _ in range(int(2 * ELECTION_WINDOW_S / 0.02)):
            group.wait(0.02)
            if group.monitor.term_of("n1") > term + 1 and group.sent("request_vote_response", to=candidate):
                return
            self.world.send(candidate, "n1", RequestVote(term, last_log_term=0, last_log_index=0))

    @situation("messages from an earlier term arrive late", requirement=6)
    def messages_from_earlier_term(self) -> None:
        group = self.start_alone(3)
        term = self.random.randint(20, 30)
        self.world.send("n2", "n1", _heartbeat(term))
        group.wait(0.05)
        self.world.send("n3", "n1", _heartbeat(term - 1))
        self._request_vote_repeatedly(group, "n3", term - 1)
        for wire_type in CONSENT_FIELDS:
            self.expect(
                group.sent(wire_type, to="n3"),
                sentence=f"n1 was in term {term}, but it sent no {wire_type} to reject a request of term {term - 1}",
                about=Last("deliver", "n1", wire_type.removesuffix("_response"), "n3"),
            )

    @situation("a voter receives its candidate's request from an earlier term", requirement=6)
    def stale_vote_request_from_same_candidate(self) -> None:
        group = self.start_alone(3)
        term = self.random.randint(20, 30)
        self.world.send("n2", "n1", RequestVote(term, last_log_term=0, last_log_index=0))
        # A server may ignore candidates for some time after it starts.
        has_voted = group.wait_until(lambda: group.sent("request_vote_response"), 0.1)
        if not self.world.reached("n1 votes", has_voted):
            return
        first_response, *_ = group.sent("request_vote_response")
        self.world.send("n2", "n1", RequestVote(term - 1, last_log_term=0, last_log_index=0))
        group.wait(0.05)
        _, *later_responses = group.sent("request_vote_response")
        self.expect(
            first_response.fields["term"] < term or not any(one.fields["vote_granted"] for one in later_responses),
            sentence=f"n1 was in term {term}, but it answered a request of term {term - 1} with vote_granted=True",
            misconception="accepts_stale_term",
            about=later_responses,
        )

    @situation("only one server's votes arrive, and each arrives three times", requirement=4)
    def duplicated_votes(self) -> None:
        group = self.start(5, "Default")
        self.world.drop(
            what="the votes of all servers but n1", selects=lambda packet: _is_vote(packet) and packet.sender != "n1"
        )
        self.world.interfere(
            description="triplicates the votes of n1", selects=_is_vote, delays_s=lambda: [0.0, 0.001, 0.002]
        )
        group.wait(2 * ELECTION_WINDOW_S)
        self.world.end_faults()
        group.elect()

    @situation("votes arrive after the candidate has started its next election", requirement=4)
    def votes_from_earlier_election(self) -> None:
        group = self.start(3, "Default")
        self.world.drop(what="all votes", selects=_is_vote)
        for _ in range(6):
            self._deliver_old_votes_in_next_election(group)
        self.world.end_faults()
        group.elect()

    def _deliver_old_votes_in_next_election(self, group: Group) -> None:
        old_votes = [packet for packet in group.sent("request_vote_response") if packet.fields["vote_granted"]]
        began_s = self.world.now_s
        group.wait_until(lambda: group.sent("request_vote", since_s=began_s), ELECTION_WINDOW_S)
        if self.world.reached("a vote is delayed", old_votes):
            self.world.redeliver(what="the votes of earlier elections", packets=old_votes)
        group.wait(0.02)

    @situation("a healthy leader receives a late response with a later term", requirement=7)
    def late_response_with_later_term(self) -> None:
        for wire_type in ("request_vote", "append_entries"):
            group = self.start(3, "Default")
            leader, follower, loner = group.elect()
            self.world.partition([leader, follower])
            # The leader keeps its majority, so CheckQuorum cannot make it step down instead.
            group.wait(ELECTION_WINDOW_S)
            began_s = self.world.now_s
            self.world.redeliver(
                what=f"{wire_type} to {loner}", packets=group.sent(wire_type, by=leader, to=loner)[-1:]
            )
            group.wait(ROUND_TRIP_S)
            responses = group.sent(f"{wire_type}_response", by=loner, since_s=began_s)
            term = group.monitor.term_of(leader)
            if not self.world.reached(LATER_TERM_GOAL, any(one.fields["term"] > term for one in responses)):
                self._reject_heartbeat(group, leader, loner)
                continue
            self.world.redeliver(what=f"the response of {loner}", packets=responses)
            group.wait(0.35)
            group.isolate_until_campaigns(group.members)

    def _reject_heartbeat(self, group: Group, leader: str, loner: str) -> None:
        """Respond with a later term in the name of a server that its pre-vote has kept in the leader's term."""
        self.world.take_over(loner, FIELD_TYPES)
        self.world.heal()
        heartbeats = functools.partial(group.sent, "append_entries", by=leader, to=loner, since_s=self.world.now_s)
        if group.reach(LATER_TERM_GOAL, heartbeats):
            request = heartbeats()[-1]
            self.world.respond(request, AppendEntriesResponse(request.fields["term"] + 1, False, None, 0))
            group.wait(0.35)
            group.isolate_until_campaigns([leader])

    @situation("a leader learns of a later term only from its successor's heartbeats", requirement=7)
    def later_term_only_in_request(self) -> None:
        group = self.start(3, "Default")
        old_leader, *followers = group.elect()
        self.world.drop(what=f"the messages from {old_leader}", selects=lambda packet: packet.sender == old_leader)
        self.world.partition(followers)
        with group.reassuring(old_leader):
            group.elect(followers)
            self.world.heal()
            group.wait(0.45)
        group.isolate_until_campaigns(group.members)

    @situation("a follower receives only requests for votes that it must deny", requirement=2)
    def only_denied_candidates(self) -> None:
        self._send_rejected_requests(with_heartbeats=False)

    @production_case("a follower keeps receiving the heartbeats of a deposed leader")
    def only_stale_heartbeats(self) -> None:
        self._send_rejected_requests(with_heartbeats=True)

    def _send_rejected_requests(self, *, with_heartbeats: bool) -> None:
        group = self.start_alone(5)
        term = self.random.randint(20, 30)
        self.world.send("n2", "n1", RequestVote(term, last_log_term=0, last_log_index=0))
        self.world.send("n2", "n1", _heartbeat(term))
        # Only an election, or the pre-vote before it, makes n1 send anything to n5.
        while not any(packet.receiver == "n5" for packet in self.world.packets.values()):
            self.expect(
                self.world.now_s < 3 * ELECTION_WINDOW_S,
                sentence=f"n1 heard from no leader of its term for {self.world.now_s:.1f} s, but it started no "
                "election while requests kept arriving that it had to reject",
                about=["n1", Deadline()],
            )
            group.wait(0.1)
            has_voted = any(one.fields["vote_granted"] for one in group.sent("request_vote_response", to="n2"))
            self.world.send("n3", "n1", RequestVote(term if has_voted else term - 1, last_log_term=0, last_log_index=0))
            self.world.send("n4", "n1", RequestVote(term - 1, last_log_term=0, last_log_index=0))
            if with_heartbeats:
                self.world.send("n4", "n1", _heartbeat(term - 2))

    @situation("a server loses many elections, and then follows one leader after another", requirement=2)
    def election_timeouts(self) -> None:
        # A server that looks for a heartbeat only when its timer expires notices the silence after two timeouts.
        self._measure_timeouts(longest_s=2 * ELECTION_WINDOW_S)

    @production_case("a follower starts an election within a second of the last heartbeat")
    def prompt_elections(self) -> None:
        self._measure_timeouts(longest_s=ELECTION_WINDOW_S)

    def _measure_timeouts(self, longest_s: float) -> None:
        group = self.start_alone(3)
        for _ in range(12):
            group.isolate_until_campaigns(["n1"])
        self.world.heal()
        for _ in range(8):
            self.world.send("n2", "n1", _heartbeat(group.monitor.term_of("n1") + 1))
            began_s = self.world.now_s
            group.wait(ROUND_TRIP_S)
            group.isolate_until_campaigns(["n1"])
            self.world.heal()
            for request in group.sent("request_vote", since_s=began_s + 2 * ROUND_TRIP_S)[:1]:
                self.expect(
                    SHORTEST_TIMEOUT_S <= request.at_s - began_s <= longest_s,
                    sentence=f"n1 started an election {request.at_s - began_s:.3f} s after a heartbeat, "
                    "but election timeouts must be between 150 ms and 1 s",
                    about=request,
                )

    @situation(
        "a candidate gets one vote per term, each time from another server, and refusals from the rest", requirement=4
    )
    def votes_of_different_terms(self) -> None:
        group = self.start_candidate(self.random.choice([4, 5]))

        def requests_after(term: int) -> list[Packet]:
            return [request for request in group.sent("request_vote") if request.fields["term"] > term]

        for voter in group.others("n1"):
            # A candidate may repeat its requests within a term.
            requests = functools.partial(requests_after, group.monitor.term_of("n1"))
            group.reach("n1 becomes a candidate", requests, 2 * ELECTION_WINDOW_S)
            for request in requests():
                response = RequestVoteResponse(request.fields["term"], vote_granted=request.receiver == voter)
                self.world.respond(request, response)
            group.wait(ROUND_TRIP_S)
        self._grant_votes_after_later_term()

    def _grant_votes_after_later_term(self) -> None:
        """End a candidacy with a refusal from a later term, right before the votes of a majority arrive."""
        group = self.start_candidate(3)
        if self.await_candidacy(group):
            for voter, is_granted in (("n3", False), ("n2", True)):
                for request in group.sent("request_vote", to=voter)[-1:]:
                    term = request.fields["term"] + (0 if is_granted else 1)
                    self.world.respond(request, RequestVoteResponse(term, vote_granted=is_granted))
                group.wait(0.001)
            group.wait(ROUND_TRIP_S)

    @situation("six servers are split into two halves, and a group has only two servers", requirement=4)
    def even_groups(self) -> None:
        for servers in (6, 2):
            group = self.start(servers, "Default")
            self.world.partition(group.members[::2], group.members[1::2])
            group.wait(ELECTION_WINDOW_S)
            self.world.heal()
            group.elect()

    @situation("a leader loses its followers, and then hears from another candidate of its term", requirement=3)
    def rival_vote_request_after_leading(self) -> None:
        group = self.start_candidate(3)
        if self.await_candidacy(group):
            request = group.sent("request_vote", to="n2")[-1]
            term = request.fields["term"]
            self.world.respond(request, RequestVoteResponse(term, vote_granted=True))
            self._request_vote_repeatedly(group, "n3", term)

    @situation("a former leader is elected again", requirement=5)
    def reelection(self) -> None:
        group = self.start(3, "Default")
        former: list[str] = []
        leader, *_ = group.elect()
        while leader not in former:
            former.append(leader)
            self.world.partition(group.others(leader))
            leader, *_ = group.elect(group.others(leader))
        self.world.heal()
        group.elect()
        self._expect_stable_leader(group, misconception="")
        # The leader steps down for the second time, and must then campaign without the votes that it has won before.
        leader, *followers = group.elect()
        self.world.partition(followers)
        group.elect(followers)
        self.world.heal()
        group.elect()
        group.isolate_until_campaigns(group.members)

    @situation("a server receives random requests from candidates and leaders", requirement=3)
    def random_requests(self) -> None:
        self.run_walk(VoterWalk, VOTER_STEPS, servers=5)

    @situation("random partitions, pauses and network faults", requirement=8)
    def random_faults(self) -> None:
        for sizes in ([2, 3], [4, 5, 6]):
            self.run_random_plan(self.random.choice(sizes), "Default", requests={})

    @production_case("the leader can send but not receive")
    def deaf_leader(self) -> None:
        group = self.start(3, "Default")
        leader, *followers = group.elect()
        self.world.cut((follower, leader) for follower in followers)
        self._expect_successor(group, leader, followers)

    @production_case("the leader of five reaches only one server of the connected majority")
    def partially_connected_leader(self) -> None:
        group = self.start(5, "Default")
        leader, _, *majority = group.elect()
        self.world.partition([leader, majority[0]], majority)
        self._expect_successor(group, leader, majority)

    def _expect_successor(self, group: Group, leader: str, majority: list[str]) -> None:
        def still_leads() -> bool:
            return bool(group.sent("append_entries", by=leader, since_s=self.world.now_s - 1.0))

        with self.blaming("leads_without_quorum", Rule.PROGRESS, given=still_leads):
            group.elect(majority)

    def recover(self, runner: PlanRunner, generator: random.Random) -> None:
        """Require a leader of a bare majority, and then of all servers."""
        runner.group.elect(runner.heal_majority(generator, self.lasting_faults()))
        runner.end_faults()
        runner.group.elect()


def _heartbeat(term: int) -> AppendEntries:
    return AppendEntries(term, prev_log_index=0, prev_log_term=0, entries=[], leader_commit=0)


def _is_vote(packet: Packet) -> bool:
    return packet.type == "request_vote_response"


def _campaign_in_lockstep(group: Group) -> bool:
    """Return whether all servers have started all their elections at the same moments."""
    times = [{packet.at_s for packet in group.sent("request_vote", by=server)} for server in group.members]
    return len(times[0]) > 1 and all(each == times[0] for each in times)
