"""The check of exercise 11.1, Paxos: clients propose values at several nodes, and all must learn the same value.

Most cases are short runs in which one specific mistake leads to two chosen values or to none. A case controls only
crashes and the delivery of messages. The algorithm is from L. Lamport, *Paxos Made Simple*, ACM SIGACT News 32, 2001.
That paper leaves open whether accepting a proposal also raises the promise; M. Brooker, *The Bug in Paxos Made Simple*,
2021, shows what happens if it does not.
"""

from __future__ import annotations

import functools
import itertools
from typing import Any

from labsupport.checks.run import production_case, situation
from labsupport.checks.weighted import weight
from labsupport.lessons.l11_paxos_zab.checks.directed import (
    DUPLICATING_LINK,
    JITTERY_LINK,
    LOSSY_LINK,
    ONE_SHOT_CLIENTS,
    REUSABLE_CLIENT,
    SLOW_LINK,
    STEADY_LINK,
    DirectedTrial,
)
from labsupport.lessons.l11_paxos_zab.checks.invariants import PaxosInvariants
from labsupport.lessons.l11_paxos_zab.checks.roles import Roles
from labsupport.sim.evidence import Deadline, Last
from labsupport.sim.scripted import BrokenInvariant, Packet
from labsupport.sim.scripted_faults import CLEAN_FAILURES, CRASHES, NETWORK_FAULTS, FaultInjector, generate
from labsupport.sim.swarm import some_of

REPLY_TIMEOUT_S = 5.0  # The exercise states this limit.
RECONNECT_TIMEOUT_S = 20.0  # A proposer that has backed off during a partition gets this much more time.
RANDOM_RUNS = 20
SLOW_BALLOT_S = 0.4
SETTLE_S = 0.01  # This is enough for several round trips.
VALUES = ("red", "blue", "green", "white", "black", "grey", "pink", "gold", "brown", "lilac", "olive", "beige")


class PaxosCheck(DirectedTrial):
    """Let clients (ann, bob and so on) propose values (red, blue and so on), and require that only one is chosen.

    The order of the cases matters: the first case that a mistake fails must be the one that diagnoses it.
    """

    confirms_limits = True
    storm_requirement = 4
    protocol_types = ("propose", "prepare", "promise", "accept", "accepted")
    passed = "all clients learned the same value, despite crashes and lost, delayed or duplicated messages"

    @situation(
        "three clients propose one after another", formerly="one client proposes, and then others", requirement=1
    )
    def consecutive_proposals(self) -> None:
        self.start_cluster()
        self.propose("n1")
        self.propose("n3")
        self.propose("n1")
        self.must_agree(misconception="ignores_what_was_accepted")

    @situation("every message takes 20 ms", formerly="messages take 20 ms", requirement=4)
    def slow_network(self) -> None:
        self.start_cluster(link=SLOW_LINK)
        self.propose("n1", misconception="asks_again_too_soon")

    @situation("two clients propose at the same node", formerly="two clients ask one node", requirement=5)
    def two_clients_at_one_node(self) -> None:
        self.start_cluster()
        self.start_proposal("n1")
        self.start_proposal("n1")
        self.must_get_reply("ann", misconception="answers_one_client")
        self.must_get_reply("bob", misconception="answers_one_client")
        self.must_agree()

    @situation("one of three nodes is down", formerly="one node is dead", requirement=4)
    def one_node_down(self) -> None:
        self.start_cluster()
        self.world.crash("n2")
        # Most cases begin with the Example's value, so a constant reply would pass them.
        self.must_get_reply(self.send_request("n1", "propose", value="green"), misconception="waits_for_all")
        self.must_agree()

    @situation("a partitioned node receives a proposal", formerly="n1 is cut off, and is asked", requirement=6)
    def partitioned_proposer(self) -> None:
        self.start_cluster()
        self.propose_during_partition()
        self.must_agree(misconception="ignores_what_was_accepted")

    @situation(
        "a partitioned node receives a proposal, and every message is duplicated",
        formerly="n1 is cut off, and is asked, and each message comes twice",
        requirement=6,
    )
    def partitioned_proposer_with_duplicates(self) -> None:
        self.start_cluster(link=DUPLICATING_LINK)
        self.propose_during_partition()
        self.must_agree(misconception="counts_messages")

    @situation(
        "a value is chosen, and the next proposer is a node that has not seen it",
        formerly="a value is chosen, and its proposer dies before the third node has heard of it",
        requirement=1,
    )
    def next_proposer_missed_chosen_value(self) -> None:
        self.start_cluster()
        self.isolate("n3")
        self.propose("n1")
        self.isolate("n1")
        self.propose("n3")
        self.must_agree(misconception="ignores_what_was_accepted")

    @situation(
        "a proposer crashes before another node accepts its value",
        formerly="a proposer dies before anybody else has accepted its value",
        requirement=1,
    )
    def proposer_crashes_before_majority(self) -> None:
        self.start_cluster()
        self.hold_only("accept:n1:n2", "accept:n1:n3")
        self.start_phase_two("n1")
        self.hold_only("accept:*:*")
        self.start_proposal("n1", wait_s=0.01)
        self.world.crash("n1")
        self.hold_only("accept:n1:*")
        self.propose("n3")
        self.must_agree(misconception="tells_too_soon")

    @situation(
        "a proposer can reach only two of five acceptors",
        formerly="two of five nodes are cut off together",
        requirement=1,
    )
    def proposer_reaches_minority(self) -> None:
        self.start_cluster(nodes=5)
        self.isolate("n3", "n4", "n5")
        self.start_proposal("n1", wait_s=0.5)
        self.isolate("n1", "n2")
        self.propose("n5")
        self.must_agree(misconception="two_are_a_majority")

    @situation(
        "a minority of the acceptors responds repeatedly",
        formerly="a proposer without a majority asks again and again, or a vote comes twice",
        requirement=1,
    )
    def minority_responds_repeatedly(self) -> None:
        self.start_cluster()
        self.hold_only("accept:n1:n2", "accept:n1:n3")
        self.start_proposal("n1", wait_s=4)
        self.world.crash("n1")
        self.propose("n3")
        self.must_agree(misconception="counts_messages")
        self.start_cluster(nodes=5, link=DUPLICATING_LINK)
        self.hold_only("accept:n1:n3", "accept:n1:n4", "accept:n1:n5")
        self.start_phase_two("n1")
        self.isolate("n1", "n2")
        self.propose("n5")
        self.must_agree(misconception="counts_messages")

    @situation(
        "the acceptors of the chosen value crash and restart",
        formerly="those who have chosen a value die, and start again",
        requirement=3,
    )
    def acceptors_restart(self) -> None:
        self.start_cluster()
        self.isolate("n3")
        self.hold_only("accept:n1:n2")
        self.start_proposal("n1")
        self.run_until_held("accept", sender="n1")
        self.reboot_at_next_save("n2", side="before")
        self.hold_only("chosen:*:n2")
        self.must_get_reply("ann")
        self.reboot("n1", "n2")
        self.isolate("n1")
        self.propose("n3")
        self.must_agree(misconception="forgets_at_restart")

    @situation(
        "the promises report two different accepted values", formerly="a proposer hears of two values", requirement=1
    )
    def promises_report_two_values(self) -> None:
        """Let two nodes accept an older value and the other three choose a newer one. A proposer then sees both."""
        self.start_cluster(nodes=5)
        self.hold_only("accept:n1:n3", "accept:n1:n4", "accept:n1:n5")
        self.start_phase_two("n1")
        self.isolate("n1", "n2")
        self.propose("n5")
        self.release_all()
        self.wait_for_replies("ann", timeout_s=0.01)
        self.isolate("n4", "n5")
        self.propose("n2")
        self.must_agree(misconception="not_the_highest_ballot")

    @situation(
        "a delayed Accept reaches an acceptor that has promised a higher ballot",
        formerly="a value comes late to a node that has promised a higher ballot",
        requirement=1,
    )
    def delayed_accept(self) -> None:
        self.start_with_delayed_accepts()
        self.isolate("n1")
        self.hold_only("accept:*:*")
        self.start_proposal("n3")
        self.run_until_held("accept", sender="n3")
        self.deliver_older_accepts_first()
        self.must_agree(misconception="accepts_lower_ballots")

    @situation(
        "a delayed Accept reaches an acceptor that restarted after promising a higher ballot",
        formerly="the same, and a node has died since it promised",
        requirement=3,
    )
    def delayed_accept_after_restart(self) -> None:
        self.start_with_delayed_accepts()
        self.isolate("n1")
        self.hold_only("accept:*:*")
        self.reboot_at_next_save("n2", side="before")
        self.start_proposal("n3")
        self.run_until_held("accept", sender="n3")
        self.reboot("n2")
        self.deliver_older_accepts_first()
        self.must_agree(misconception="forgets_its_promise")

    @situation(
        "an acceptor accepts a ballot without its Prepare and then receives an older Accept",
        formerly="a node accepts what it has never been asked to promise, and then something older",
        requirement=1,
    )
    def accept_without_prepare(self) -> None:
        self.start_with_unprepared_accept()
        self.deliver_older_accept()
        self.must_agree(misconception="accepting_is_no_promise")
        self.start_with_unprepared_accept()
        self.reboot("n2")
        self.deliver_older_accept()
        self.must_agree(misconception="forgets_its_promise")

    @situation(
        "a Promise for an earlier ballot arrives after its sender has accepted a value",
        formerly="a promise comes late, when its node has accepted something",
        requirement=1,
    )
    def delayed_promise_for_earlier_ballot(self) -> None:
        """Hold n2's Promise to n3 while n1's value is chosen, and deliver it after n3 has moved to higher ballots."""
        self.start_cluster()
        self.isolate("n1")
        self.hold_only("promise:n2:n3")
        self.start_proposal("n3")
        self.run_until_held("promise", sender="n2")
        self.isolate("n3")
        self.propose("n1")
        self.wait_for_replies("ann", timeout_s=2)
        self.isolate("n1")
        self.hold_only("prepare:n3:n2")
        self.wait_for_replies("ann", timeout_s=1)
        self.release_all()
        self.must_get_reply("ann")
        self.must_agree(misconception="counts_old_promises")

    @situation(
        "a Promise arrives during phase 2 and reports another value",
        formerly="a promise comes late, and tells of another value",
        requirement=1,
    )
    def promise_during_phase_two(self) -> None:
        self.start_cluster()
        self.hold_only("accept:n1:n2", "accept:n1:n3")
        self.start_phase_two("n1")
        self.hold_only("accept:*:*", "promise:n1:n3")
        self.start_proposal("n3")
        self.run_until_held("accept", sender="n3")
        self.hold_only("accept:*:*")
        self.wait_for_replies("bob", timeout_s=0.01)
        self.hold_only("accept:n1:*")
        self.must_get_reply("bob")
        self.propose("n2")
        self.must_agree(misconception="proposes_twice")

    @situation("five proposers start at the same time", formerly="five nodes are asked at once", requirement=5)
    @weight(1)
    def dueling_proposers(self) -> None:
        self.start_cluster(nodes=5, link=JITTERY_LINK)
        self.start_proposal("n1")
        self.start_proposal("n2")
        self.start_proposal("n3")
        self.start_proposal("n4")
        self.start_proposal("n5")
        self.must_get_reply("ann", misconception="duels_for_ever")
        self.must_get_reply("bob", misconception="duels_for_ever")
        self.must_get_reply("cleo", misconception="duels_for_ever")

    @situation(
        "a majority accepts a value, but under different ballots",
        formerly="a value has votes under two ballots, and a majority under none",
        requirement=1,
    )
    def majority_split_across_ballots(self) -> None:
        """Let n1 and n2 accept red, then n5 accept blue, and then n1 and n3 accept red under a higher ballot.

        No single ballot has a majority, so red is not chosen. A proposer that asks n2 and n5 sees blue as newer.
        """
        self.start_cluster(nodes=5)
        self.hold_only("accept:n1:n3", "accept:n1:n4", "accept:n1:n5")
        self.start_phase_two("n1")
        self.isolate("n1", "n2")
        self.hold_only("accept:n1:*", "accept:n5:n3", "accept:n5:n4")
        self.start_phase_two("n5")
        self.isolate("n4", "n5")
        self.hold_only("accept:n1:n2", "accept:n5:n3", "accept:n5:n4", "accepted:*:n2")
        self.wait_for_replies("ann", timeout_s=3)
        self.world.crash("n1")
        self.isolate("n3")
        self.hold_only("accept:n1:n2", "accepted:*:n2")
        self.propose("n4")
        self.must_agree(misconception="counts_messages")

    @situation(
        "an Accepted message arrives after the proposer has moved to another ballot and value",
        formerly="a vote comes late, when its proposer has another ballot and another value",
        requirement=1,
    )
    def delayed_accepted_for_earlier_ballot(self) -> None:
        """Hold n2's Accepted for red while blue is chosen, and deliver it when n1 is proposing blue."""
        self.start_cluster()
        self.isolate("n3")
        self.hold_only("accept:n1:n1", "accepted:n2:n1")
        self.start_proposal("n1")
        self.run_until_held("accepted", sender="n2")
        self.isolate("n2")
        self.hold_only("red:*:*", "accepted:n2:*", "accept:n1:n3", "chosen:*:n1")
        self.start_proposal("n3", wait_s=1)
        self.wait_for_replies("ann", timeout_s=0.9)
        self.isolate("n3")
        self.hold_only("accept:n1:n2", "prepare:n1:n2", "chosen:*:n1")
        self.wait_for_replies("ann", timeout_s=0.01)
        self.world.heal()
        self.release_all()
        self.must_get_reply("ann")
        self.must_agree(misconception="counts_messages")

    @situation(
        "a proposer restarts and receives duplicates of old promises",
        formerly="a proposer whose value is chosen starts again, and old promises come again",
        requirement=3,
    )
    def old_promises_after_proposer_restart(self) -> None:
        """Redeliver the promises from before n1's restart, which look valid to n1 if it reuses its ballot."""
        self.start_cluster(link=DUPLICATING_LINK)
        self.hold_only("duplicate:*:n1", "prepare:n1:n1", "accept:n1:n1")
        self.start_proposal("n1")
        self.must_get_reply("ann")
        self.reboot("n1")
        self.start_proposal("n1", wait_s=0.002)
        self.hold_only("prepare:n1:n1", "accept:n1:n1")
        self.must_get_reply("bob")
        self.run_for(0.01)
        self.isolate("n1")
        self.propose("n3")
        self.must_agree(misconception="ballot_used_again")

    @situation(
        "a proposer restarts in the middle of phase 2",
        formerly="a proposer dies before it has a majority, and starts again",
        requirement=3,
    )
    def proposer_restarts_in_phase_two(self) -> None:
        """Let n2 and n3 accept red from n1, and n3, n4 and n5 accept blue from n1 after its restart.

        If n1 reuses its ballot, the next proposer cannot tell which value is newer. That proposer is n2, which is
        restarted first in case it has counted the Accepted messages itself.
        """
        self.start_cluster(nodes=5)
        self.hold_only("prepare:n1:n1", "accept:n1:*")
        self.start_proposal("n1")
        self.run_until_held("accept", sender="n1")
        self.isolate("n4", "n5")
        self.hold_only("prepare:n1:n1", "accept:n1:n1")
        self.run_for(0.005)
        self.reboot("n1")
        self.world.heal()
        self.hold_only("prepare:n1:*", "accept:n1:n1")
        self.start_proposal("n1", wait_s=0.01)
        self.hold_only("prepare:n1:n2", "prepare:n1:n3", "accept:n1:n1", "accept:n1:n2")
        self.wait_for_replies("bob", timeout_s=0.05)
        self.world.crash("n1")
        self.reboot("n2")
        self.propose("n2")
        self.must_agree(misconception="ballot_used_again")

    @situation("two proposers compete for the same acceptor", formerly="n1 and n3 ask n2 at once", requirement=5)
    def two_proposers_share_one_acceptor(self) -> None:
        self.start_cluster()
        self.hold_only("*:n1:n3", "*:n3:n1")
        self.start_proposal("n1")
        self.start_proposal("n3", wait_s=1)
        self.must_agree()

    @situation(
        "a proposer's ballot is far below the promised ballot", formerly="n2's ballots are far behind", requirement=4
    )
    def ballot_far_behind(self) -> None:
        self.start_cluster()
        self.isolate("n1")
        self.start_proposal("n1", wait_s=20)
        self.world.heal()
        self.wait_for_replies("ann", timeout_s=RECONNECT_TIMEOUT_S)
        self.propose("n2")

    @situation("random crashes, partitions and message faults", formerly="whatever goes wrong", requirement=3)
    def random_faults(self) -> None:
        for _ in range(4):
            nodes = self.random.choice([3, 5])
            self.start_cluster(
                nodes, LOSSY_LINK, crashes_per_s=3.0, partitions_per_s=2.0, crash_at_save=0.03, until_s=3.0
            )
            for index in range(1, 9):
                self.start_proposal(self.random.choice(self.nodes))
                self.go_on(0.4 * index)
            self.propose(self.random.choice(self.nodes))
            self.must_agree()

    @situation("the chosen value is an empty string", requirement=2)
    def empty_string_chosen(self) -> None:
        """Catch answers that mistake an accepted empty string for no accepted value."""
        self.start_cluster()
        self.isolate("n3")
        self.must_get_reply(self.send_request("n1", "propose", value=""))
        self.isolate("n1")
        self.propose("n3")
        self.must_agree(misconception="ignores_what_was_accepted")

    @situation("the promises report two values from the same round", requirement=1)
    def two_values_in_one_round(self) -> None:
        """Let n1 alone accept one value, while n3, which has seen no ballot yet, gets another one chosen."""
        for first, second in (("red", "blue"), ("blue", "red")):
            for proposer in ("n1", "n2"):
                self.start_cluster()
                self.isolate("n3")
                self.hold_only("accept:n1:n2")
                self.start_phase_two("n1", value=first)
                self.isolate("n1")
                self.release_all()
                self.must_get_reply(self.send_request("n3", "propose", value=second))
                self.reboot("n1", "n2")
                self.isolate("n3")
                self.propose(proposer)
                self.must_agree()

    @situation("an acceptor accepts the same value again under a higher ballot", requirement=1)
    def value_accepted_again(self) -> None:
        """Let n1 alone accept red and n2 alone blue. After n1 and n3 have chosen red, n1's report must outrank n2's."""
        self.start_with_two_accepted_values()
        self.isolate("n2")
        self.propose("n3")
        self.isolate("n3")
        self.reboot("n1")
        self.propose("n2")
        self.must_agree()

    @situation("a client proposes at a node that has just rejoined after a long partition", requirement=4)
    def proposal_after_long_partition(self) -> None:
        self.start_cluster()
        self.isolate("n1")
        self.start_proposal("n1", wait_s=self.random.uniform(20, 30))
        self.world.heal()
        self.must_serve(["n1"])

    @situation("random faults, after which only a majority recovers", requirement=3)
    @weight(RANDOM_RUNS)
    def random_faults_then_majority(self) -> None:
        is_stepwise = self.random.random() < 0.75
        self.start_cluster(self.random.choice([3, 3, 5]), STEADY_LINK if is_stepwise else JITTERY_LINK)
        self.world.observers.append(PaxosInvariants(self.world))
        injector = FaultInjector(self.world, moments={"a message": lambda packet: packet.type != "propose"})
        if is_stepwise:
            self.propose_unfinished_ballots()
        else:
            self.propose_during_faults(injector)
        self.must_serve(injector.heal_majority(self.random, CLEAN_FAILURES))

    @situation("the response to a low ballot arrives after its proposer has accepted a higher one", requirement=1)
    def delayed_refusal(self) -> None:
        """Hold n3's response to n1's Prepare while n2's value is chosen. It must not lower n1's promise to n3's."""
        self.start_cluster()
        self.hold_only("*:n3:n1", "accept:n3:n2", "*:n1:n2")
        self.start_phase_two("n3")
        self.start_proposal("n1", wait_s=0.01)
        self.hold_only("*:n3:n1", "*:n3:n2", "*:n2:n3", "*:n1:n3")
        self.start_proposal("n2", wait_s=0.01)
        self.hold_only("accept:n3:n1", "*:n3:n2", "*:n2:n3", "*:n1:n3")
        self.run_for(0.01)
        self.hold_only("*:n3:n2", "*:n2:n3")
        self.run_for(0.01)
        self.release_all()
        self.must_get_reply("ann")
        self.must_get_reply("cleo")
        self.must_agree()
        self.repeat_refusals_before_retry()

    @situation("a proposer is overtaken in each phase, and then continues", requirement=1)
    def overtaken_proposer(self) -> None:
        """Stall n1 with n2, while n3 runs one or both phases with n2 or with n1's own acceptor."""
        variants = (
            ("promise:n2:n1", "n1", False),
            ("accept:n1:n2", "n2", False),
            ("accept:n1:n2", "n2", True),
        )
        for (stalled, partner, restarts), finishes in itertools.product(variants, (True, False)):
            self.start_cluster()
            self.isolate("n3")
            self.hold_only(stalled)
            self.start_proposal("n1")
            role, sender, _ = stalled.split(":")
            self.run_until_held(role, sender=sender)
            self.run_for(0.002)
            self.world.hold_timers("n1")
            self.world.partition(["n1", "n2"], ["n3", partner])
            overtaking = ["prepare:n1:n3", "accept:n1:n3", "accepted:n1:n2"]
            if finishes:
                self.hold_only(stalled, *overtaking)
                self.start_proposal("n3")
                self.reach("the second proposer finishes first", lambda: "bob" in self.replies, 2.0)
            else:
                overtaking.append(f"accept:n3:{partner}")
                self.hold_only(stalled, *overtaking)
                self.start_phase_two("n3")
            self.world.hold_timers("n3")
            if restarts:
                self.reboot(partner)
            for node, client, held in (("n1", "ann", overtaking), ("n3", "bob", [])):
                self.hold_only(*held)
                self.wait_for_replies(client, timeout_s=SETTLE_S)
                self.world.release_timers(node)
                self.wait_for_replies(client, timeout_s=0.15)
            self.must_agree()

    @situation(
        "an acceptor of the chosen value receives an older ballot, and then reports to the next proposer", requirement=1
    )
    def older_ballot_after_choice(self) -> None:
        """Let n2, n4 and n5 choose blue after n1 has proposed red. Only n2 can tell the next proposer of blue."""
        for bypassed, restarts in itertools.product(("n2", "n3"), (False, True)):
            self.start_cluster(nodes=5)
            self.isolate("n4", "n5")
            self.hold_only("accept:n1:n2", "accept:n1:n3")
            self.start_phase_two("n1")
            older = [
                packet for packet in self.world.packets.values() if (packet.sender, packet.receiver) == ("n1", "n2")
            ]
            self.reboot("n1")
            self.isolate("n1")
            self.hold_only("accept:n1:*", f"prepare:n5:{bypassed}", "accept:n5:n3", "accepted:*:n3", "accepted:*:n2")
            self.start_proposal("n5")
            self.reach("the second value is chosen", lambda: "bob" in self.replies, 2.0)
            self.isolate("n4", "n5")
            if restarts:
                self.reboot("n2")
            self.world.redeliver(what="n1's messages to n2", packets=older)
            self.release_all()
            self.run_for(SETTLE_S)
            self.propose("n1")
            self.must_agree()

    @situation("a Promise that reports the proposed value arrives again during phase 2", requirement=1)
    def duplicate_promise_during_phase_two(self) -> None:
        """Let n3 alone accept red again. n1's report of red is no vote for that ballot, so blue can still be chosen."""
        self.start_with_two_accepted_values()
        self.isolate("n2")
        self.hold_only("accept:n3:n1")
        self.start_phase_two("n3")
        self.isolate("n3")
        earlier = [packet for packet in self.world.packets.values() if (packet.sender, packet.receiver) == ("n1", "n3")]
        self.world.redeliver(what="n1's messages to n3", packets=earlier)
        self.run_for(SETTLE_S)
        self.propose("n2")
        self.must_agree()

    @situation("the example: a client proposes red", requirement=4)
    def example(self) -> None:
        self.start_cluster()
        self.propose("n1")
        self.must_agree()

    @production_case("a proposer has missed dozens of ballots")
    def proposer_missed_many_ballots(self) -> None:
        self.start_cluster()
        self.isolate("n3")
        unheard = self.world.drop(what="the messages to n1", selects=lambda packet: packet.receiver == "n1")
        self.start_proposal("n1", wait_s=40)
        self.world.crash("n1")
        self.world.lift(unheard)
        self.world.heal()
        self.propose("n3")

    @production_case("one node receives 20 proposals per second")
    def steady_stream_of_proposals(self) -> None:
        self.start_cluster(link=SLOW_LINK)
        propose = functools.partial(self.send_request, "n1", "propose", client=REUSABLE_CLIENT, value="blue")
        for number in range(1, 120):
            self.world.later(number / 20, propose)
        self.propose("n1")

    # The two phases of a random run

    def propose_unfinished_ballots(self) -> None:
        """Start one ballot after another, each of which reaches only some acceptors. The rest may arrive much later."""
        receivers: dict[str, list[str]] = {}
        delayed = self.world.hold(
            what="some messages of each ballot",
            selects=lambda packet: packet.receiver not in receivers.get(self.role(packet), self.nodes),
        )
        quorum = len(self.nodes) // 2 + 1
        is_slow = False  # The first ballot shows whether this design needs a timer to get past a silent acceptor.
        for value in self.random.choices(VALUES, k=9):
            proposer = self.random.choice(self.nodes)
            receivers["prepare"] = self.random.sample(self.nodes, quorum)
            receivers["accept"] = self.random.sample(self.nodes, self.random.choice([0, 1, 1, quorum - 1, quorum]))
            receivers["accepted"] = [proposer] if self.random.random() < 0.2 else []
            # Without a restart, a proposer that already has a client might wait for its retry timer.
            self.reboot(proposer)
            if self.random.random() < 0.2:
                self.world.crash_at_save(self.random.choice(self.nodes), self.random.randrange(4), downtime_s=0.0)
            began_s = self.world.now_s
            client = self.send_request(proposer, "propose", value=value)
            earlier = [
                packet for packet in self.world.packets.values() if {packet.sender, packet.receiver} <= {*self.nodes}
            ]
            late = self.random.sample(earlier, min(len(earlier), self.random.choice([0, 0, 12])))
            if late:
                self.world.redeliver(what="earlier messages", packets=late, gap_s=0.0005)
            self.go_on(self.world.now_s + 0.01)
            has_proposed = functools.partial(self.has_proposed, proposer, client, began_s)
            while is_slow and not has_proposed() and self.world.now_s < began_s + SLOW_BALLOT_S:
                self.go_on(self.world.now_s + 2 * SETTLE_S)
            is_slow = is_slow or (client == ONE_SHOT_CLIENTS[0] and not has_proposed())
        self.random.shuffle(delayed.held)
        if self.random.random() < 0.3:
            self.world.redeliver(what="all earlier messages", packets=self.random.sample(earlier, len(earlier)))

    def propose_during_faults(self, injector: FaultInjector) -> None:
        """Send proposals during a random selection of faults."""
        duration_s = self.random.choice([0.3, 1.0, 2.0])
        kinds = some_of(self.random, NETWORK_FAULTS | CRASHES)
        plan = generate(self.random, kinds, duration_s, moments=["a message"], leader_share=0.3)
        injector.schedule(self.random.sample(plan, self.random.choice([3, 6, 12])))
        # Without delays, the first ballot would usually succeed before a second one begins.
        shares = {wire_type: self.random.choice([0.0, 0.2, 0.5]) for wire_type in self.protocol_types}
        shares["accept"] += 0.3
        self.world.interfere(
            description="delays messages at random",
            selects=lambda packet: self.random.random() < shares.get(self.role(packet), 0.3),
            delays_s=lambda: [self.random.uniform(0, duration_s) for _ in range(self.random.choice([0, 1, 1, 2]))],
        )
        for value in self.random.choices(("", *VALUES), k=self.random.randint(3, 8)):
            propose = functools.partial(self.send_request, self.random.choice(self.nodes), "propose", value=value)
            injector.later(self.random.uniform(0, duration_s), propose)
        self.go_on(duration_s + 0.05)
        self.must_agree()

    def must_serve(self, majority: list[str]) -> None:
        """Propose at all these nodes at once, and require replies for the new clients and for those still waiting."""
        self.run_for(0.002)
        clients = [self.start_proposal(node) for node in majority]
        self.wait_for_replies(*clients, timeout_s=REPLY_TIMEOUT_S * self.limit_factor)
        for client in clients:
            self.must_have_reply(client, requirement=5 if len(clients) > 1 else 4)
        waiting: dict[str, list[str]] = {node: [] for node in majority}
        for event in self.world.trace.of_kind("deliver", "crash"):
            if event.node in waiting and event.kind == "crash":
                waiting[event.node].clear()
            elif event.node in waiting and event.peer in self.sent_values:
                waiting[event.node].append(event.peer)
        for node in majority:
            self.wait_for_replies(*waiting[node], timeout_s=RECONNECT_TIMEOUT_S)
            for client in waiting[node]:
                self.must_have_reply(client, requirement=6)
        self.must_agree()

    # Sequences that several cases share

    def start_with_delayed_accepts(self) -> None:
        """Start a cluster in which n1 has promises from n1 and n2, and its Accept messages are held in transit."""
        self.start_cluster()
        self.isolate("n3")
        self.hold_only("accept:*:*")
        self.start_proposal("n1")
        self.run_until_held("accept", sender="n1")
        self.hold_only("accept:n1:*")

    def start_with_unprepared_accept(self) -> None:
        """Delay n1's Accept messages, and let n2 accept n3's newer proposal without having received its Prepare."""
        self.start_with_delayed_accepts()
        self.world.heal()
        self.hold_only("accept:n1:*", "prepare:n3:n2", "accept:n3:n1")
        client = self.start_proposal("n3")
        self.reach("n2 accepts a ballot without its Prepare", lambda: client in self.replies, 2.0)

    def start_with_two_accepted_values(self) -> None:
        """Let n1 alone accept red, and then n2 alone accept blue under a higher ballot."""
        self.start_cluster()
        self.hold_only("accept:n1:n3", "accept:n2:n3")
        for proposer, absent in (("n1", "n2"), ("n2", "n1")):
            self.isolate(absent)
            self.start_phase_two(proposer)
            self.reboot(proposer)
        self.isolate("n3")
        self.release_all()
        self.run_for(0.01)

    def repeat_refusals_before_retry(self) -> None:
        """Deliver the refusals of n1's first ballot again in a later one. They must not make n1 use that one twice.

        n1 proposes blue after promises without n5, and in its next attempt the value red, which only n5 has accepted.
        """
        self.start_cluster(nodes=5)
        self.isolate("n1", "n2")
        self.hold_only("accept:n5:n3", "accept:n5:n4")
        self.start_phase_two("n5")
        self.isolate("n5")
        # n1's own acceptor would remind it of the ballots that it has used.
        stalled = ("prepare:n5:*", "accept:n5:*", "prepare:n1:n1", "accept:n1:n1")
        self.hold_only(*stalled, "accept:n1:*")
        self.start_proposal("n1", wait_s=SETTLE_S)
        received = [packet for packet in self.world.packets.values() if packet.receiver == "n1"]
        refusals = [packet for packet in received if packet.sender in ("n3", "n4")]
        self.wait_until(lambda: self.is_accept_held("n1", value="blue"), REPLY_TIMEOUT_S / 2)
        if refusals:  # An acceptor may also refuse in silence.
            self.world.redeliver(what="the responses to n1's first ballot", packets=refusals)
        self.isolate("n2")
        self.wait_until(lambda: self.is_accept_held("n1", value="red"), REPLY_TIMEOUT_S / 2)
        self.world.heal()
        for held in (("red:n1:*",), ()):
            self.hold_only(*stalled, *held)
            self.run_for(SETTLE_S)
        self.isolate("n1", "n2")
        self.release_all()
        self.propose("n4")
        self.must_agree()

    def deliver_older_accept(self) -> None:
        """Isolate n3, and let n1's delayed Accept reach n2."""
        self.isolate("n3")
        self.hold_only("prepare:n3:n2", "accept:n3:n1")
        self.wait_for_replies("ann", timeout_s=5)

    def propose_during_partition(self) -> None:
        """Propose at the isolated n1 and then at n3. After the partition heals, n1's client must get a reply too."""
        self.isolate("n1")
        self.start_proposal("n1", wait_s=20)
        self.propose("n3")
        self.must_agree(misconception="counts_messages")
        self.world.heal()
        self.wait_for_replies("ann", timeout_s=RECONNECT_TIMEOUT_S)
        self.must_get_reply("ann", misconception="asks_only_once")

    def deliver_older_accepts_first(self) -> None:
        """Deliver the held Accepts of n1, and then those of n3, whose client must get a reply."""
        self.isolate("n3")
        self.hold_only("accept:n3:*")
        self.wait_for_replies("ann", timeout_s=0.05)
        self.isolate("n1")
        self.release_all()
        self.must_get_reply("bob")

    # Single steps

    def start_cluster(self, *args: Any, **faults: Any) -> None:
        super().start_cluster(*args, **faults)
        self._roles = Roles(self.world)
        self.world.observers.append(self._roles)

    def role(self, packet: Packet) -> str:
        return self._roles.of(packet)

    def has_proposed(self, node: str, client: str, since_s: float) -> bool:
        """Return whether a node has sent Accept to another node since a given time, or its client has a reply."""
        recent = itertools.takewhile(lambda packet: packet.at_s >= since_s, reversed(self.world.packets.values()))
        accepts = (packet for packet in recent if self.role(packet) == "accept")
        return client in self.replies or any(packet.sender == node != packet.receiver for packet in accepts)

    def is_accept_held(self, node: str, *, value: str) -> bool:
        """Return whether one of a node's Accept messages with this value is held."""
        accepts = (packet for packet in self.holding.held if packet.sender == node and self.role(packet) == "accept")
        return any(repr(value) in str(packet.fields) for packet in accepts)

    def start_proposal(self, node: str, *, wait_s: float = 0.0) -> str:
        """Let the next client propose a new value, wait up to `wait_s` for a reply, and return the client's name."""
        client = self.send_request(node, "propose", value=VALUES[len(self.sent_values)])
        self.wait_for_replies(client, timeout_s=wait_s)
        return client

    def start_phase_two(self, node: str, *, value: str = "") -> None:
        """Propose a value, and wait until one of the node's Accept messages is held and the others are answered."""
        self.send_request(node, "propose", value=value or VALUES[len(self.sent_values)])
        self.run_until_held("accept", sender=node)
        self.run_for(SETTLE_S)

    def propose(self, node: str, *, misconception: str = "") -> None:
        """Let the next client propose a new value, and require a reply in time."""
        self.must_get_reply(self.start_proposal(node), misconception=misconception)

    def must_get_reply(self, client: str, *, misconception: str = "") -> None:
        """Reject the answer unless the client receives a reply in time."""
        self.wait_for_replies(client, timeout_s=REPLY_TIMEOUT_S * self.limit_factor)
        self.must_have_reply(client, misconception=misconception)

    def must_have_reply(self, client: str, *, misconception: str = "", requirement: int = 4) -> None:
        """Reject the answer if the client, whose time is up, has no reply."""
        if client not in self.replies:
            self.must(
                False,
                misconception=misconception,
                sentence=(
                    f"the client {client} proposed {self.sent_values[client]!r} and received no reply within "
                    f"{REPLY_TIMEOUT_S:g} s, although a majority of the nodes was running"
                ),
                show=self.events_while_waiting(client),
                about=[Last("send", client), Deadline()],
                requirement=requirement,
            )

    def must_agree(self, *, misconception: str = "") -> None:
        """Reject the answer unless all replies carry the same value and a client proposed that value."""
        client_by_value: dict[str, str] = {}
        for client, value in self.replies.items():
            client_by_value.setdefault(str(value), client)
        never_proposed = client_by_value.keys() - set(self.sent_values.values())
        self.must(
            not never_proposed,
            misconception="",
            sentence=f"a node reported {', '.join(never_proposed)} as chosen, but no client proposed that value",
            show=self.is_evidence,
            about=[Last("return", client_by_value[value]) for value in never_proposed],
            requirement=2,
        )
        if len(client_by_value) > 1:
            (first_value, first_client), (second_value, second_client), *_ = client_by_value.items()
            self.must(
                False,
                misconception=self.diagnose_shared_ballot() or misconception,
                sentence=(
                    f"two different values were reported as chosen: {first_value!r} to {first_client} and "
                    f"{second_value!r} to {second_client}"
                ),
                expected="the same value for all clients",
                show=self.events_leading_to(first_client, second_client),
                about=[Last("return", first_client), Last("return", second_client)],
                requirement=self.agreement_requirement,
            )

    @property
    def agreement_requirement(self) -> int:
        """The requirement that a second chosen value breaks in this run."""
        return 3 if self.world.trace.of_kind("restart") else 1

    def complete_failure(self, broken: BrokenInvariant) -> None:
        """Cite agreement, which all invariants of `PaxosInvariants` protect."""
        broken.requirement = self.agreement_requirement

    def diagnose_shared_ballot(self) -> str:
        """Return "two_nodes_one_ballot" if two nodes sent different values under one ballot, and "" otherwise."""
        first_use: dict[str, tuple[str, str]] = {}
        for packet in self.world.packets.values():
            if self.role(packet) == "accept":
                # The fields may have any names, so take whatever is not a proposed value for the ballot.
                fields = [repr(field) for field in packet.fields.values()]
                values = [field for field in fields if any(repr(one) in field for one in self.sent_values.values())]
                ballot = str(packet.fields.get("ballot", [field for field in fields if field not in values]))
                first_node, first_value = first_use.setdefault(ballot, (packet.sender, str(values)))
                if first_value != str(values) and first_node != packet.sender:
                    return "two_nodes_one_ballot"
        return ""
