"""The check of exercise 11.2, ZAB's recovery: a write that was acknowledged or read keeps its index under every leader.

The check stands in for leader election, and may send `Lead` to any node. The algorithm and its proof are in
F. Junqueira, B. Reed and M. Serafini, *Zab: High-performance broadcast for primary-backup systems*, DSN 2011.
"""

from __future__ import annotations

import dataclasses
import functools
import itertools
import json
import random
from collections.abc import Callable
from typing import Any

from labsupport.checks.run import production_case, situation
from labsupport.checks.trial import names_of
from labsupport.checks.weighted import weight
from labsupport.lessons.l11_paxos_zab.checks.directed import ELECTION_CLIENT, REUSABLE_CLIENT, DirectedTrial
from labsupport.lessons.l11_paxos_zab.checks.invariants import ZabInvariants
from labsupport.lessons.l11_paxos_zab.nodes import RPC_TIMEOUT_S
from labsupport.node.trace import Event
from labsupport.sim.evidence import Deadline, Last
from labsupport.sim.scripted import Interference, Packet
from labsupport.sim.scripted_faults import CLEAN_FAILURES, CRASHES, Action, FaultInjector, generate
from labsupport.sim.swarm import some_of

RECOVERY_TIMEOUT_S = 1.0  # The exercise states this limit.
# An interrupted recovery may resume at its next retry and depose a newer leader. It gets this long to do so.
RACE_TIMEOUT_S = 5.0
EVIDENCE_TYPES = ("lead", "new_leader", "write", "read")
RANDOM_RUNS = 8
ELECTIONS_PER_RUN = 5
# The exercise promises that messages arrive in order, so none of these faults reorders or duplicates them.
ORDERED_FAULTS = {"isolate": 3, "one_way": 2, "partial": 2, "absence": 2, "stall": 4, **CRASHES}


class OrderedFaults(FaultInjector):
    """Adds a delay that keeps the messages of a link in order."""

    def stall(self, server: str, action: Action, generator: random.Random) -> str:
        """Hold the messages from a server to one other server, often until after the next election."""
        link = (server, generator.choice(self._others(server)))
        fault = self.world.hold(
            what=f"the messages from {link[0]} to {link[1]}",
            selects=lambda packet: (packet.sender, packet.receiver) == link,
            on_arrival=True,
        )
        return self._lift_later(fault, dataclasses.replace(action, duration_s=3 * action.duration_s))


class RecoveryCheck(DirectedTrial):
    """Change leaders during partitions and crashes, and require that no acknowledged or observed write is lost.

    The order of the cases matters: the first case that a mistake fails must be the one that diagnoses it.
    """

    passed = "every write that was acknowledged or read kept its position in the log through all leader changes"
    acknowledged: list[str]
    last_read: list[str]
    leader = "n1"  # This node has received the latest `Lead` of `make_leader`.

    @situation("the first leader takes over and accepts writes", formerly="a node is told to lead", requirement=3)
    def first_leader(self) -> None:
        self.start_cluster()
        self.make_leader("n1")
        self.must_acknowledge("n1", "a", "b")
        self.must_have_all_writes("n1", "n2", "n3")

    @situation("one of three nodes is down", formerly="one node is dead", requirement=3)
    def one_node_down(self) -> None:
        self.start_cluster()
        self.world.crash("n3")
        self.make_leader("n1")
        self.must_acknowledge("n1", "a", misconception="waits_for_all")

    @situation(
        "a follower rejoins after missing two writes",
        formerly="a node was cut off during a change, and is back",
        requirement=4,
    )
    def follower_rejoins(self) -> None:
        self.start_cluster()
        self.make_leader("n1")
        self.isolate("n3")
        self.must_acknowledge("n1", "a", "b")
        self.world.heal()
        self.make_leader("n1")
        self.must_have_all_writes("n1")
        self.must_have_all_writes("n3", misconception="leaves_followers_behind")

    @situation(
        "the new leader has missed a committed write", formerly="the new leader has missed a change", requirement=1
    )
    def new_leader_missed_write(self) -> None:
        self.start_with_committed_write()
        self.isolate("n3")
        self.must_acknowledge("n1", "b")
        self.world.crash("n1")
        self.world.heal()
        self.make_leader("n3")
        self.must_have_all_writes("n3", "n2", misconception="own_log_wins")
        self.must_acknowledge("n3", "c")
        self.must_have_all_writes("n3", "n2")

    @situation(
        "the new leader has missed several epochs",
        formerly="a node comes back that has heard of no epoch for long",
        requirement=3,
    )
    def new_leader_missed_epochs(self) -> None:
        self.start_cluster()
        self.make_leader("n1")
        self.isolate("n1")
        self.make_leader("n2")
        self.make_leader("n3")
        self.make_leader("n2")
        self.world.heal()
        self.make_leader("n1")
        self.must_acknowledge("n1", "a", misconception="counts_from_its_own_epoch")

    @situation(
        "the old leader rejoins with an uncommitted entry",
        formerly="the old leader has a change that nobody else has",
        requirement=4,
    )
    def old_leader_rejoins_with_uncommitted_entry(self) -> None:
        self.start_with_committed_write()
        self.isolate("n1")
        self.try_writes(("n1", "x"))
        self.make_leader("n2")
        self.must_acknowledge("n2", "b", "c")
        self.must_have_all_writes("n2")
        self.world.heal()
        self.make_leader("n2")
        self.must_have_all_writes("n2", misconception="puts_logs_together")
        self.must_have_all_writes("n1", misconception="keeps_its_own_changes")

    @situation(
        "a partitioned leader receives Lead again, and then another node does",
        formerly="a leader that is cut off is told to lead on, and then another one",
        requirement=5,
    )
    def partitioned_leader_elected_again(self) -> None:
        self.start_with_committed_write()
        self.isolate("n1")
        self.make_leader("n1")
        self.make_leader("n2")
        self.world.heal()
        self.run_for(1)
        self.write_to_old_and_new_leader()
        self.must_have_all_writes("n1")

    @situation(
        "the new leader has never heard from the old leader, which is still running",
        formerly="the old leader does not know that there is a new one, which has not heard of it either",
        requirement=5,
    )
    def new_leader_unaware_of_old_leader(self) -> None:
        self.start_cluster()
        self.isolate("n2")
        self.make_leader("n1")
        self.must_acknowledge("n1", "a")
        self.isolate("n1")
        self.make_leader("n2")
        self.world.heal()
        self.write_to_old_and_new_leader()
        self.must_have_all_writes("n1", misconception="keeps_its_own_changes")

    @situation(
        "a node accepts a new epoch but never receives that epoch's log",
        formerly="a new leader has asked, and dies before it has brought anything",
        requirement=1,
    )
    def epoch_accepted_without_log(self) -> None:
        """Let n3, which has missed the write b, accept a new epoch and restart before it receives a log."""
        self.start_with_committed_write()
        self.isolate("n3")
        self.must_acknowledge("n1", "b")
        self.isolate("n1")
        self.hold_only("b:n2:n3")
        self.make_leader("n3")
        self.run_until_any_held()
        self.world.crash("n2")
        self.reboot("n3")
        self.world.heal()
        self.release_all()
        self.make_leader("n3")
        self.must_have_all_writes("n3", "n1", misconception="takes_an_old_log_for_new")

    @situation(
        "the leader crashes before its Commit reaches the followers",
        formerly="a leader dies before the others hear that a change counts",
        requirement=1,
    )
    def leader_crashes_before_commit_arrives(self) -> None:
        self.start_cluster()
        self.make_leader("n1")
        self.hold_only("commit:n1:*")
        self.must_acknowledge("n1", "a")
        self.world.crash("n1")
        self.make_leader("n2")
        self.must_have_all_writes("n2", "n3", misconception="tells_only_what_counts")

    @situation(
        "the quorum includes an old leader with a long uncommitted log",
        formerly="the old leader has many changes of its own, and is the only one that can be asked",
        requirement=1,
    )
    def long_uncommitted_log_in_quorum(self) -> None:
        self.start_with_diverged_logs()
        self.world.crash("n2")
        self.world.heal()
        self.make_leader("n3")
        self.must_have_all_writes("n3", "n1", misconception="longest_log_wins")

    @situation(
        "the quorum includes an old leader with a long uncommitted log, and both nodes have restarted",
        formerly="the same, and both nodes have died and started again",
        requirement=1,
    )
    def long_uncommitted_log_after_restart(self) -> None:
        self.start_with_diverged_logs()
        self.world.crash("n2")
        self.reboot("n1", "n3")
        self.world.heal()
        self.make_leader("n3")
        self.must_have_all_writes("n3", "n1", misconception="forgets_at_restart")

    @situation(
        "a follower crashes during synchronization",
        formerly="the old leader has taken over a new log, and dies and starts again",
        requirement=1,
    )
    def follower_crashes_during_sync(self) -> None:
        self.start_with_diverged_logs()
        self.world.heal()
        self.hold_only("b:n2:n1")
        self.make_leader("n2")
        self.run_until_any_held()
        self.reboot_at_next_save("n1", side="after")
        self.release_all()
        self.run_for(1)
        self.world.crash("n2")
        self.reboot("n1", "n3")
        self.make_leader("n3")
        self.must_have_all_writes("n3", "n1", misconception="forgets_at_restart")

    @situation(
        "two former leaders have different uncommitted entries",
        formerly="two old leaders have changes that nobody else has",
        requirement=2,
    )
    def two_different_uncommitted_logs(self) -> None:
        self.start_cluster()
        self.make_leader("n1")
        self.isolate("n1")
        self.try_writes(("n1", "x"))
        self.make_leader("n2")
        self.isolate("n1", "n2", "n3")
        self.try_writes(("n2", "y"))
        self.isolate("n2")
        self.make_leader("n1")
        self.must_have_all_writes("n1", "n3")
        self.isolate("n1")
        self.make_leader("n2")
        self.must_have_all_writes("n2", "n3", misconception="last_change_decides")

    @situation(
        "the old leader proposes a write during the new leader's recovery",
        formerly="the old leader writes while the new one asks",
        requirement=1,
    )
    def old_leader_writes_during_recovery(self) -> None:
        self.start_with_delayed_sync()
        self.make_leader("n2")
        self.run_until_any_held()
        self.isolate("n2")
        self.try_writes(("n1", "x"))
        self.world.heal()
        self.release_all()
        self.run_for(1)
        self.must_have_all_writes("n2", "n3", misconception="still_follows_the_old_leader")

    @situation(
        "the old leader proposes a write after a follower has restarted during recovery",
        formerly="the same, and a node dies when it is asked",
        requirement=1,
    )
    def old_leader_writes_after_follower_restart(self) -> None:
        self.start_with_delayed_sync()
        self.reboot_at_next_save("n3", side="before")
        self.make_leader("n2")
        if not self.holding.held:  # The recovery need not repeat the request that n3's crash has lost.
            self.make_leader("n2")
        self.run_until_any_held()
        self.isolate("n2")
        self.reboot("n3")
        self.try_writes(("n1", "x"))
        self.world.heal()
        self.release_all()
        self.run_for(1)
        self.make_leader("n2")
        self.must_have_all_writes("n2", misconception="forgets_its_promise")

    @situation(
        "an old leader's messages arrive in a later epoch",
        formerly="what an old leader has sent comes late",
        requirement=1,
    )
    def delayed_messages_from_old_leader(self) -> None:
        self.start_with_delayed_old_leader()
        self.release_all()
        self.run_for(1)
        self.world.crash("n2")
        self.make_leader("n3")
        self.must_have_all_writes("n3", "n1", misconception="follows_an_older_leader")

    @situation(
        "an old leader's messages arrive at a follower that has restarted in a later epoch",
        formerly="the same, and its receiver has died since",
        requirement=1,
    )
    def delayed_messages_after_follower_restart(self) -> None:
        self.start_with_delayed_old_leader()
        self.reboot("n3")
        self.release_all()
        self.run_for(1)
        self.world.crash("n2")
        self.make_leader("n3")
        self.must_have_all_writes("n3", "n1", misconception="forgets_its_promise")

    @situation(
        "a new leader crashes before any follower has its log",
        formerly="a new leader dies before it has brought its log to anybody",
        requirement=2,
    )
    def new_leader_crashes_before_sync(self) -> None:
        self.start_with_committed_write()
        self.isolate("n1")
        self.try_writes(("n1", "x"))
        self.world.heal()
        self.hold_only("x:n1:n2", "x:n1:n3")
        self.make_leader("n1")
        self.run_until_any_held()
        self.read_log("n1")
        self.world.crash("n1")
        self.make_leader("n2")
        self.must_have_all_writes("n2", "n3", misconception="counts_too_soon")

    @situation(
        "a node is partitioned during its recovery and resumes after another leader has taken over",
        formerly="a node is cut off while it takes over, and goes on when it is back",
        requirement=5,
    )
    def interrupted_recovery_resumes(self) -> None:
        """Isolate n1 after it has collected the accepted epochs but before its NewEpoch reaches the other nodes."""
        self.start_cluster()
        self.hold_only("new_epoch:n1:n2", "new_epoch:n1:n3")
        self.send_request("n1", "lead", client=ELECTION_CLIENT)
        if not self.run_until_any_held():  # The design has another name for this message, so hold its first one.
            self.start_cluster()
            self.hold_only("*:n1:n2", "*:n1:n3")
            self.send_request("n1", "lead", client=ELECTION_CLIENT)
            self.run_until_any_held()
        self.isolate("n1")
        self.release_all()
        self.run_for(1)
        self.make_leader("n2")
        self.world.heal()
        self.run_for(1)
        self.write_to_old_and_new_leader()
        self.world.observers.append(ZabInvariants(self.world))
        self.recover_again_after_rival(step=1)
        self.world.heal()
        self.wait(RACE_TIMEOUT_S)
        self.make_leader("n1")
        self.must_have_all_writes("n1")

    @situation("random leader changes and partitions", formerly="whatever the election says", requirement=1)
    def random_leader_changes(self) -> None:
        for _ in range(2):
            self.start_cluster()
            for index in range(3):
                self.isolate(*self.random.sample(names_of(3), self.random.choice([0, 1])))
                self.make_leader(self.random.choice(names_of(3)))
                one, other = self.random.sample(names_of(3), 2)
                self.try_writes((one, f"{one}{index}"), (other, f"{other}{index}"))
            self.isolate()
            self.make_leader(self.random.choice(names_of(3)))
            self.must_have_all_writes(*names_of(3))

    @situation("a follower crashes right after it receives the new leader's log", requirement=2)
    def follower_crashes_after_receiving_log(self) -> None:
        self.start_with_log_in_transit()
        self.release_all()
        self.run_for(0.001)
        self.reboot("n2")
        self.read_and_fail_over()

    @situation("a follower crashes right before it saves the new leader's log", requirement=2)
    def follower_crashes_before_saving_log(self) -> None:
        self.start_with_log_in_transit()
        self.reboot_at_next_save("n2", side="before")
        self.release_all()
        self.read_and_fail_over()

    @situation("a long log with repeated values passes through many epochs", requirement=1)
    def long_log_with_repeated_values(self) -> None:
        self.start_cluster()
        for index in range(12):
            leader, follower, absent = (self.nodes[(index + offset) % 3] for offset in (0, 2, 1))
            self.isolate(absent)
            self.make_leader(leader)
            self.must_acknowledge(leader, *["b", "b", "", "a"][: index % 5])
            for node in (leader, follower):
                self.read_log(node)
                self.must(
                    self.last_read == self.acknowledged,
                    misconception="",
                    sentence=f"a read from {node} did not return the acknowledged writes in their order",
                    expected=self.acknowledged,
                    got=self.last_read,
                    show=self.is_evidence,
                    about=[node, Last("return", REUSABLE_CLIENT)],
                    requirement=1 if node == leader else 4,
                )

    @situation("two recoveries overlap, and each is delayed at each of its steps", requirement=5)
    def overlapping_recoveries(self) -> None:
        variants = (("n1", False), ("n3", False), ("n3", True))
        sequels = iter(self.sequels())
        for first_step, second_step, (partner, restarts) in itertools.product((1, 2), (1, 2, 3), variants):
            self.start_cluster()
            self.world.observers.append(ZabInvariants(self.world))
            self.isolate("n2")
            first = self.hold_from_step(first_step, sender="n1", receiver="n3")
            self.make_leader("n1")
            self.world.partition(["n1", "n3"], ["n2", partner])
            second = self.hold_from_step(second_step, sender="n2", receiver=partner)
            self.make_leader("n2")
            self.world.reached("both recoveries are delayed", first.held and second.held)
            for number, delay in enumerate((first, second)):
                self.world.lift(delay)
                self.run_for(0.5)
                self.try_writes(("n1", f"w1{number}"), ("n2", f"w2{number}"))
                if restarts:
                    self.reboot(partner)
            self.end_race()
            if sequel := next(sequels, None):
                sequel()
                self.end_race()

    @situation("an old leader rejoins with a shorter or longer log, and the writes continue", requirement=4)
    def writes_after_diverged_logs(self) -> None:
        """Write after the recovery, because the entries beyond the commit index are invisible until then."""
        for uncommitted, committed, leader in itertools.product(("x", "xyz"), ("", "bc"), ("n1", "n2")):
            self.start_cluster()
            self.make_leader("n1")
            self.isolate("n1")
            self.try_writes(*(("n1", value) for value in uncommitted))
            self.make_leader("n2")
            self.must_acknowledge("n2", *committed)
            self.world.heal()
            self.make_leader(leader)
            self.must_acknowledge(leader, "d")
            self.must_have_all_writes(leader, *self.nodes, leader)

    @situation("random faults during recoveries, after which only a majority recovers", requirement=1)
    @weight(RANDOM_RUNS)
    def random_faults_then_majority(self) -> None:
        def is_step(packet: Packet) -> bool:
            return packet.sender in self.nodes and packet.receiver in self.nodes and self.random.random() < 0.15

        self.start_cluster()
        invariants = ZabInvariants(self.world)
        self.world.observers.append(invariants)
        injector = OrderedFaults(self.world, moments={"a message": is_step})
        self.elect_during_faults(injector)
        majority = injector.heal_majority(self.random, CLEAN_FAILURES, self.random.sample(self.nodes, 2))
        self.run_for(RACE_TIMEOUT_S)
        leader, follower = majority
        self.make_leader(leader)
        self.acknowledged = list(invariants.acknowledged)
        self.last_read = invariants.longest_read
        self.must_have_all_writes(leader, follower, leader)
        self.must_acknowledge(leader, "last write")
        self.must_have_all_writes(leader, follower)

    @situation("the example: n1 takes office and acknowledges a write", requirement=3)
    def example(self) -> None:
        self.start_with_committed_write()

    @production_case("the only follower pauses or loses a response during the recovery")
    def follower_responds_late(self) -> None:
        for at_s, pauses in itertools.product((0.0, 0.05, 0.15, 0.25), (True, False)):
            self.start_cluster()
            self.world.crash("n3")
            if pauses:
                self.world.later(at_s, functools.partial(self.world.pause, "n2"))
                self.world.later(at_s + 0.2, functools.partial(self.world.resume, "n2"))
            else:
                self.world.later(at_s, functools.partial(self.world.cut, [("n2", "n1")]))
                self.world.later(at_s + 0.1, self.world.heal)
            self.make_leader("n1")
            self.run_for(at_s + 0.2)
            self.must_acknowledge("n1", "a")

    def elect_during_faults(self, injector: FaultInjector) -> None:
        """Elect a random node once per second, with faults and requests before, during and after its recovery."""
        kinds = some_of(self.random, ORDERED_FAULTS)
        values = (f"w{number:02}" for number in itertools.count())
        previous = "n1"
        for _ in range(ELECTIONS_PER_RUN):
            leader = self.random.choice(self.nodes)
            plan = generate(self.random, kinds, RECOVERY_TIMEOUT_S, leader_share=0.3)
            aimed, unaimed = self.random.sample(plan, 2)
            injector.schedule([dataclasses.replace(aimed, at_s=0.0, moment="a message"), unaimed])
            for node in (previous, leader, leader, self.random.choice(self.nodes)):
                at_s = self.random.uniform(0, self.random.choice([0.02, 0.3, 1.0, 1.0]))
                send = functools.partial(self.send_request, node, client="ann")
                injector.later(at_s, functools.partial(send, "read"))
                if self.random.random() < 0.6:
                    injector.later(at_s, functools.partial(send, "write", value=next(values)))
            self.make_leader(leader)
            previous = leader

    # Sequels, in which n1 takes over again while messages or tasks of its earlier recovery are left

    def sequels(self) -> list[Callable[[], None]]:
        """Return the sequels. Designs differ in their number of steps, so most sequels come in several variants."""
        sequels: list[Callable[[], None]] = [self.receive_responses_in_office]
        for step in range(3):
            sequels.append(functools.partial(self.recover_again_after_rival, step, restarts=step == 0))
            sequels.append(functools.partial(self.recover_again_with_other_follower, step))
        sequels.append(functools.partial(self.recover_again_with_other_follower, 1, pause_s=1.5 * RPC_TIMEOUT_S))
        for step in (1, 2):
            sequels.append(functools.partial(self.recover_again_with_uncommitted_entry, step, restarts=step == 2))
        for step in (1, 2):
            sequels.append(functools.partial(self.finish_old_recovery_last, step))
        return sequels

    def receive_responses_in_office(self) -> None:
        """Deliver n3's responses to a recovery that has long finished, while n1 has an uncommitted entry."""
        responses = self.lead_with_slow_follower()
        requests = self.world.hold(what="the messages from n1", selects=lambda packet: packet.sender == "n1")
        self.try_writes(("n1", "w31"))
        self.deliver_responses_first(responses, requests)

    def recover_again_after_rival(self, step: int, *, restarts: bool = False) -> None:
        """Let n2 and n3 commit a write between two recoveries of n1. The log in n3's old responses lacks that write."""
        responses = self.lead_with_slow_follower()
        self.isolate("n1")
        self.make_leader("n2")
        self.try_writes(("n2", "w31"))
        self.recover_until_step(step, responses, restarts=restarts)

    def recover_again_with_uncommitted_entry(self, step: int, *, restarts: bool) -> None:
        """Let n1 alone store a write between two recoveries. n3's old responses do not confirm that longer log."""
        responses = self.lead_with_slow_follower()
        self.isolate("n1")
        self.try_writes(("n1", "w31"))
        self.recover_until_step(step, responses, restarts=restarts)

    def recover_again_with_other_follower(self, step: int, *, pause_s: float = 0.0) -> None:
        """Interrupt n1's recovery with n3. Its retries must not disturb the next recovery, which is with n2."""
        self.isolate("n2")
        requests = self.hold_from_new_request(step, receiver="n3")
        self.make_leader("n1")
        self.wait(pause_s)  # This decides whether a retry reaches n2 early or late in the next recovery.
        self.isolate("n3")
        self.make_leader("n1")
        self.must_acknowledge("n1", "w30")
        self.must_have_all_writes("n1", "n2")
        self.world.heal()
        self.world.lift(requests)
        self.wait(0.3)
        self.try_writes(("n1", "w31"))

    def finish_old_recovery_last(self, step: int) -> None:
        """Let n1 take over again while its old recovery has a quorum, but still waits for n3, which missed it."""
        requests = [self.hold_from_new_request(step, receiver=follower) for follower in ("n2", "n3")]
        self.make_leader("n1")
        self.isolate("n3")
        self.world.lift(*requests)
        earlier = len(self.world.packets)

        def has_asked_n3() -> bool:
            recent = itertools.islice(self.world.packets.values(), earlier, None)
            return any((packet.sender, packet.receiver) == ("n1", "n3") for packet in recent)

        self.wait_until(has_asked_n3, RACE_TIMEOUT_S, interval_s=0.01)
        self.world.heal()
        self.make_leader("n1")
        self.must_acknowledge("n1", "w30")

    def lead_with_slow_follower(self) -> Interference:
        """Let n1 take over with n2 and receive a write. Return the fault that holds all of n3's responses."""
        responses = self.world.hold(
            what="the messages from n3 to n1", selects=lambda packet: (packet.sender, packet.receiver) == ("n3", "n1")
        )
        self.make_leader("n1")
        self.try_writes(("n1", "w30"))
        return responses

    def recover_until_step(self, step: int, old_responses: Interference, *, restarts: bool) -> None:
        """Start another recovery of n1, and deliver n3's old responses while n1 waits for n2 at the given step."""
        if restarts:
            self.reboot("n1")  # A node that numbers its attempts in memory then uses a number again.
        self.world.cut([("n1", "n3")])
        requests = self.hold_from_new_request(step, receiver="n2")
        self.leader = "n1"
        self.send_request("n1", "lead", client=ELECTION_CLIENT)
        self.wait_until(lambda: requests.held, RECOVERY_TIMEOUT_S / 2)
        self.wait(0.005)  # In this time, n1 receives its own response.
        self.deliver_responses_first(old_responses, requests)

    def deliver_responses_first(self, responses: Interference, requests: Interference) -> None:
        """Deliver old responses to n1, and read from it before its own requests get through."""
        self.world.lift(responses)
        self.wait(0.2)
        self.read_log("n1")
        self.world.lift(requests)
        self.wait(RECOVERY_TIMEOUT_S)

    # Sequences that several cases share

    def end_race(self) -> None:
        """Restart n1 and n2, which ends their recoveries however rarely they retry, and let n3 take over."""
        self.world.heal()
        self.reboot("n1", "n2")
        self.make_leader("n3")
        self.must_have_all_writes(*self.nodes)

    def start_with_committed_write(self) -> None:
        """Start a cluster in which the leader n1 has committed the write a."""
        self.start_cluster()
        self.make_leader("n1")
        self.must_acknowledge("n1", "a")

    def start_with_diverged_logs(self) -> None:
        """Leave the partitioned old leader n1 with uncommitted entries, while n2 and n3 commit the write b."""
        self.start_with_committed_write()
        self.isolate("n1")
        self.try_writes(("n1", "x"), ("n1", "y"), ("n1", "z"))
        self.make_leader("n2")
        self.must_acknowledge("n2", "b")

    def start_with_delayed_sync(self) -> None:
        """Commit the write a, isolate the leader n1, and hold any message in which n2 sends its log to n3."""
        self.start_with_committed_write()
        self.isolate("n1")
        self.hold_only("a:n2:n3")

    def start_with_delayed_old_leader(self) -> None:
        """Hold the leader n1's messages to n3, while n2 takes over and commits the write b."""
        self.start_cluster()
        self.hold_only("*:n1:n3")
        self.make_leader("n1")
        self.isolate("n1")
        self.make_leader("n2")
        self.must_acknowledge("n2", "b")
        self.world.heal()

    def start_with_log_in_transit(self) -> None:
        """Let n1, which alone has the uncommitted entry x, recover with n2. Hold the log that it sends to n2."""
        self.start_with_committed_write()
        self.isolate("n1")
        self.try_writes(("n1", "x"))
        self.reboot("n1")
        self.isolate("n3")
        self.hold_only("x:n1:n2")
        self.send_request("n1", "lead", client=ELECTION_CLIENT)
        self.run_until_any_held()

    def write_to_old_and_new_leader(self) -> None:
        """Write to the deposed leader n1 and to the leader n2, and require that no acknowledged write is lost."""
        self.try_writes(("n1", "x"), ("n2", "b"))
        self.make_leader("n2")
        self.must_have_all_writes("n2", "n3", misconception="keeps_the_old_epoch")

    def read_and_fail_over(self) -> None:
        """Read from n1, which may return x, and then crash n1. The entry survives only if n2 has saved it."""
        self.run_for(1)
        self.read_log("n1")
        self.world.crash("n1")
        self.world.heal()
        self.make_leader("n3")
        self.must_have_all_writes("n3", "n2", misconception="forgets_at_restart")

    # Single steps

    def hold_from_step(self, step: int, *, sender: str, receiver: str) -> Interference:
        """Let `step` types of request pass over a link, and hold all of its messages from the next type on."""
        types = set()

        def selects(packet: Packet) -> bool:
            if (packet.sender, packet.receiver) != (sender, receiver):
                return False
            if packet.in_reply_to is None:
                types.add(packet.type)
            return len(types) > step

        return self.world.hold(what=f"the later messages from {sender} to {receiver}", selects=selects)

    def hold_from_new_request(self, step: int, *, receiver: str) -> Interference:
        """Let n1 send a node `step` requests with a new content, and hold all its messages from the next one on."""
        link = ("n1", receiver)

        def content(packet: Packet) -> str:
            return f"{packet.sender} {packet.type} {packet.fields}"

        # The retries of earlier requests are no steps of this recovery.
        contents = {content(packet) for packet in self.world.packets.values()}
        limit = len(contents) + step

        def selects(packet: Packet) -> bool:
            if (packet.sender, packet.receiver) != link:
                return False
            if packet.in_reply_to is None:
                contents.add(content(packet))
            return len(contents) > limit

        return self.world.hold(what=f"the later messages from n1 to {receiver}", selects=selects)

    def run_until_any_held(self) -> bool:
        """Run until a message is held, for at most the time that a recovery may take. Return whether one is."""
        return self.reach("a message of the recovery is in transit", lambda: self.holding.held, RECOVERY_TIMEOUT_S)

    def start_cluster(self, *args: Any, **faults: Any) -> None:
        super().start_cluster(*args, **faults)
        self.acknowledged = []  # These writes have been acknowledged.
        self.last_read = []  # The last read returned these values.

    def make_leader(self, node: str) -> None:
        """Send `Lead` to a node, and run for as long as its recovery may take."""
        self.leader = node
        self.send_request(node, "lead", client=ELECTION_CLIENT)
        self.go_on(self.world.now_s + RECOVERY_TIMEOUT_S)

    def must_acknowledge(self, node: str, *values: str, misconception: str = "") -> None:
        """Send writes to a leader that can reach a quorum, and require it to acknowledge each one."""
        for value in values:
            client = self.send_request(node, "write", client=REUSABLE_CLIENT, value=value)
            replied = self.wait_for_replies(client, timeout_s=RECOVERY_TIMEOUT_S)
            self.must(
                replied,
                misconception=misconception,
                sentence=(
                    f"{node} did not acknowledge the write {value!r} within {RECOVERY_TIMEOUT_S:g} s, although it had "
                    "received Lead and could reach a quorum"
                ),
                show=self.is_evidence,
                about=[Last("send", client), Deadline()],
                requirement=3,
            )
            self.acknowledged.append(value)

    def try_writes(self, *writes: tuple[str, str]) -> None:
        """Send concurrent writes, each a pair of a node and a value, and record those that are acknowledged."""
        clients = [self.send_request(node, "write", value=value) for node, value in writes]
        self.wait_for_replies(*clients, timeout_s=0.3)
        self.acknowledged += [self.sent_values[client] for client in clients if client in self.replies]

    def read_log(self, node: str) -> None:
        """Read a node's log, and store the result in `last_read`."""
        client = self.send_request(node, "read", client=REUSABLE_CLIENT)
        replied = self.wait_for_replies(client, timeout_s=RECOVERY_TIMEOUT_S)
        self.must(
            replied,
            misconception="",
            sentence=f"{node} did not answer a read within {RECOVERY_TIMEOUT_S:g} s",
            show=self.is_evidence,
            about=[Last("send", client), Deadline()],
            requirement=4,
        )
        self.last_read = [str(value) for value in self.replies[client]]

    def must_have_all_writes(self, *nodes: str, misconception: str = "") -> None:
        """Read from each node, and require a log that has every acknowledged write and extends the previous read."""
        for node in nodes:
            previous_read = self.last_read
            self.read_log(node)
            missing = [value for value in self.acknowledged if value not in self.last_read]
            self.must(
                not missing,
                misconception=misconception,
                sentence=f"a read from {node} returned {self.last_read}, which lacks the acknowledged writes {missing}",
                expected=f"a log that contains {self.acknowledged}",
                got=self.last_read,
                show=self.is_evidence,
                about=[node, Last("return", REUSABLE_CLIENT)],
                requirement=4 if node != self.leader and self.leader_stores(missing) else 1,
            )
            is_prefix = previous_read[: len(self.last_read)] == self.last_read
            is_lagging = is_prefix and node != self.leader and self.leader_stores(previous_read[len(self.last_read) :])
            self.must(
                self.last_read[: len(previous_read)] == previous_read,
                misconception=misconception,
                sentence=(
                    f"a read from {node} returned {self.last_read}, which contradicts an "
                    f"earlier read of {previous_read}"
                ),
                expected=f"a log that starts with {previous_read}",
                got=self.last_read,
                show=self.is_evidence,
                about=[node, Last("return", REUSABLE_CLIENT)],
                requirement=4 if is_lagging else 2,
            )

    def leader_stores(self, values: list[str]) -> bool:
        """Return whether the leader's disk holds these values, so that a follower without them is merely behind."""
        return all(json.dumps(value) in json.dumps(self.world.hosts[self.leader].disk) for value in values)

    def is_evidence(self, event: Event) -> bool:
        """Limit the evidence to client requests and `NewLeader`, because the other messages would fill pages."""
        return super().is_evidence(event) and (event.kind == "return" or event.label in EVIDENCE_TYPES)
