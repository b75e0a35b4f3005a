"""The check of milestone 18.4: transactions across shards must be atomic and strictly serializable.

Most cases interrupt one transaction on two groups before its first message, then before its second message, and so on.
They therefore reach the critical moments of any commit protocol without knowing its messages.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence

from labsupport.checks.run import all_cases, situation
from labsupport.checks.weighted import weight
from labsupport.lessons.l18_sharded_store.checks.model_scripts import BRIEF_WAIT_S, SETTLE_S
from labsupport.lessons.l18_sharded_store.checks.random_scripts import GROUPS, Mix
from labsupport.lessons.l18_sharded_store.checks.store_trial import TOUR_STEP_S, StoreTrial
from labsupport.lessons.l18_sharded_store.contract import AGENT, CONTROLLER, shard_of
from labsupport.lessons.l18_sharded_store.deployment import (
    CLIENT_TIMEOUT_S,
    CLIENTS,
    DEADLINE_S,
    LOADER,
    ROUTERS,
    Call,
    Deployment,
    key_in,
    neighbor_of,
)
from labsupport.lessons.l18_sharded_store.failures import INCONSISTENT, NOT_ATOMIC, Symptom
from labsupport.lessons.l18_sharded_store.network import REDELIVERY_GAP_S, Tripwire
from labsupport.sim.scripted import BrokenInvariant, Packet

LONG_DELAY_S = 3.0
RANDOM_INTERRUPTIONS = 8
RECOVERY_GOAL = "the groups start to recover"
RECOVERY_STEP_S = 0.05  # A recovery that has just begun gets this much time to record its decision.
# Groups that have left get the time for the slowest recovery of a transaction, and then for handing over their shards.
DEPARTURE_S = DEADLINE_S + SETTLE_S
DIAGNOSES_AFTER_DELAY = {"outcomes_disagree": NOT_ATOMIC, "orphaned_locks": [Symptom.STUCK]}
NOT_ISOLATED = (Symptom.ANOMALY, Symptom.STALE)


@dataclasses.dataclass(frozen=True)
class Interruption:
    """A transaction through r1 that a fault has interrupted. Its first keys are `x` of g1 and `y` of g2.

    `point` is the number of the message before which the fault began.
    """

    store: Deployment
    call: Call
    keys: Sequence[str]
    point: int

    @property
    def x(self) -> str:
        return self.keys[0]

    @property
    def y(self) -> str:
        return self.keys[1]

    def meanwhile(self, *requests: Sequence[list]) -> None:
        """Start requests through r2, and give them a moment to complete. They may also wait for the transaction."""
        self._wait_briefly([self.store.start(*operations, routers=["r2"]) for operations in requests])

    def read_each_key_twice(self) -> None:
        """Read each key through r2, and then again unless its first read is still waiting for the transaction."""
        keys = self.keys
        for _ in range(2):
            calls = {key: self.store.start(["read", key], routers=["r2"]) for key in keys}
            self._wait_briefly(calls.values())
            keys = [key for key, call in calls.items() if call.is_done]

    def is_answered_soon(self) -> bool:
        """Return whether the client receives its response despite the fault."""
        return self.store.run_until(lambda: self.call.is_done, CLIENT_TIMEOUT_S)

    def _wait_briefly(self, calls: Collection[Call]) -> None:
        self.store.run_until(lambda: all(call.is_done for call in calls), BRIEF_WAIT_S)

    def provoke_recovery(self, group: str, router: str, *, remaining: int, action: Callable[[], object]) -> None:
        """Read the key of `group`, because a design may recover a transaction only when a request meets its lock.

        `action` runs at the router's message number `remaining` to the other groups, which the read does not need.
        """
        store = self.store
        recovery = store.network.tripwire = Tripwire({router, *GROUPS} - {group}, remaining, action)
        store.start(["read", self.keys[GROUPS.index(group)]], routers=[router])
        store.world.reached(RECOVERY_GOAL, store.run_until(recovery.has_fired, SETTLE_S))
        store.network.tripwire = None
        store.sleep(RECOVERY_STEP_S)

    def resume(self) -> None:
        """End the network faults, and verify the history."""
        self.store.heal()
        self.store.verify()


def _delay_protocol(store: Deployment) -> None:
    """Delay all messages of the transaction, whether the router or a group coordinates it."""
    store.hold("r1", "g1", "g2")
    store.hold("g1", "g2")


def _delay_protocol_of_three_groups(store: Deployment) -> None:
    _delay_protocol(store)
    store.hold("g3", "r1", "g1", "g2")


def _delay_router(store: Deployment) -> None:
    store.hold("r1", *(group for group in GROUPS if store.network.nodes_of([group])))


def _isolate_router(store: Deployment) -> None:
    store.cut("r1", "g1", "g2")


def _isolate_router_from_three_groups(store: Deployment) -> None:
    store.cut("r1", *GROUPS)


def _delay_recovery(store: Deployment) -> None:
    """Delay all messages between the three groups."""
    store.hold("g1", "g2", "g3")
    store.hold("g2", "g3")


def _cut_protocol(store: Deployment) -> None:
    store.cut("r1", "g1", "g2")
    store.cut("g1", "g2")


def _isolate_participant(store: Deployment) -> None:
    store.cut("g2", "r1", "g1")


def _runs_into(tripwire: Tripwire, call: Call, store: Deployment) -> bool:
    """Run a transaction until it triggers `tripwire`. Return False if it finishes with fewer messages."""
    store.run_until(lambda: tripwire.has_fired() or call.is_done, store.deadline_s)
    # A protocol may respond to the client before it has informed all participants.
    if store.world.reached("the transaction is interrupted", store.run_until(tripwire.has_fired, BRIEF_WAIT_S)):
        return True
    store.network.tripwire = None
    return False


class TransactionCheck(StoreTrial):
    """Test requests with several operations."""

    passed = "every history was strictly serializable, including those with crashes and migrations during a commit"

    @situation("transactions read and append on one, two and three groups", requirement=2)
    def no_faults(self) -> None:
        store = self.deploy("g1", "g2", "g3")
        x, y, z, neighbor = (self.key_on(group) for group in ("g1", "g2", "g3", "g1"))

        def run(pause_s: float) -> None:
            transactions = [
                [self.append(x), ["read", x], self.append(x)],
                [self.append(neighbor), ["read", x]],
                [["read", y], self.append(x), self.append(y), ["read", x], ["read", y]],
                [self.append(z), ["read", neighbor], self.append(y), ["read", x]],
            ]
            for operations, router, client in zip(transactions, ROUTERS * 2, CLIENTS, strict=False):
                store.execute(*operations, router=router, client=client)
                store.sleep(pause_s)
            store.verify()

        # With pauses, no read meets an unfinished commit. Only if that works can a stale read be blamed on the locks.
        run(pause_s=1.0)
        with self.blaming("read_ignores_locks", Symptom.STALE):
            run(pause_s=0.0)

    @situation("the messages of a finished transaction are delivered again", requirement=8)
    def delayed_duplicates(self) -> None:
        store = self.deploy("g1", "g2")
        x = self.key_on("g1")
        y = self.key_on("g2")
        store.execute(self.append(x), self.append(y))
        store.sleep(BRIEF_WAIT_S)
        earlier = store.network.sent_messages()
        with self.diagnosing_transactions(misconception={"locks_after_outcome": [Symptom.STUCK]}):
            # In reverse order, a request for a lock arrives after the message that released that lock.
            for duplicates, client in ((earlier, "c2"), (earlier[::-1], "c3")):
                store.network.redeliver(duplicates)
                store.sleep(BRIEF_WAIT_S)
                store.execute(self.append(y), self.append(x), client=client)
            store.verify()

    @situation("the router's messages are delayed for three seconds at each step", requirement=5)
    def router_messages_delayed(self) -> None:
        # The client waits for its first attempt, so that a retry cannot make up for a false acknowledgement.
        for scene in self.interruptions(_delay_router, timeout_s=LONG_DELAY_S + 2.0):
            with self.diagnosing_transactions(misconception=DIAGNOSES_AFTER_DELAY):
                scene.store.sleep(LONG_DELAY_S)
                scene.resume()

    @situation("the router's messages are delayed at each step, until the groups start to recover", requirement=2)
    def recovery_overtakes_router(self) -> None:
        # After a delay of three seconds, most routers have given up. This one still receives its responses.
        for scene in self.interruptions(_delay_router, timeout_s=LONG_DELAY_S + 2.0):
            recovery = scene.store.network.tripwire = Tripwire(["g1", "g2"], remaining=1, action=lambda: None)
            with self.diagnosing_transactions(misconception=DIAGNOSES_AFTER_DELAY):
                scene.store.world.reached(RECOVERY_GOAL, scene.store.run_until(recovery.has_fired, SETTLE_S))
                scene.store.sleep(RECOVERY_STEP_S)
                scene.resume()
        for group in ("g1", "g2"):
            if self.goals.get(RECOVERY_GOAL):
                return
            for scene in self.interruptions(_delay_router, timeout_s=LONG_DELAY_S + 2.0):
                with self.diagnosing_transactions(misconception=DIAGNOSES_AFTER_DELAY):
                    scene.provoke_recovery(group, "r2", remaining=1, action=lambda: None)
                    scene.resume()

    @situation("all messages are delayed for three seconds at each step, and the router's arrive first", requirement=5)
    def all_messages_delayed(self) -> None:
        for scene in self.interruptions(_delay_protocol):
            with self.diagnosing_transactions(misconception=DIAGNOSES_AFTER_DELAY):
                scene.store.sleep(LONG_DELAY_S)
                router_rule, _ = scene.store.network.rules
                scene.store.network.remove_rule(router_rule)
                scene.store.sleep(BRIEF_WAIT_S)
                scene.resume()

    @situation("a participant is partitioned for three seconds at each step", requirement=5)
    def partitioned_participant(self) -> None:
        for scene in self.interruptions(_isolate_participant):
            with self.diagnosing_transactions(misconception=DIAGNOSES_AFTER_DELAY):
                scene.store.sleep(LONG_DELAY_S)
                scene.resume()

    @situation("the router crashes at each step, and the client never retries", requirement=4)
    def router_crashes_without_client_retry(self) -> None:
        for scene in self.interruptions(_isolate_router):
            scene.call.is_abandoned = True
            scene.store.crash("r1")
            diagnoses = {"partial_commit": [Symptom.PARTIAL], "orphaned_locks": [Symptom.STUCK]}
            with self.diagnosing_transactions(misconception=diagnoses):
                scene.store.sleep(SETTLE_S)
                scene.store.execute(self.append(scene.x), self.append(scene.y), router="r2")
                scene.store.verify()

    @situation("the router crashes at each step, and the client retries at the other router", requirement=5)
    def router_crashes_and_client_retries(self) -> None:
        for scene in self.interruptions(_isolate_router, self.read_and_append, routers=["r1", "r2"]):
            scene.store.crash("r1")
            with self.diagnosing_transactions(misconception={"retry_reads_again": [Symptom.FUTURE_READ]}):
                scene.store.verify()
        # A router that returns at once may give a new transaction the ID of the unfinished one.
        for scene in self.interruptions(_isolate_router, routers=["r1", "r2"]):
            scene.store.crash("r1", for_s=0.0)
            scene.store.heal()
            scene.store.sleep(RECOVERY_STEP_S)
            scene.store.start(self.append(scene.x), self.append(scene.y))
            scene.store.verify()

    @situation("a client loses the response to a transaction, and retries after another one", requirement=3)
    def response_lost(self) -> None:
        store = self.deploy("g1", "g2")
        x = self.key_on("g1")
        y = self.key_on("g2")
        call = store.execute_and_lose_response(["read", x], self.append(y), ["read", y])
        store.execute(self.append(x), self.append(y))
        store.retry(call, ["r2"])
        with self.diagnosing_transactions(misconception={"retry_reads_again": [Symptom.ANOMALY, Symptom.FUTURE_READ]}):
            store.verify()
        random_state = self.random.getstate()
        for participant in range(2):
            self.random.setstate(random_state)  # With the same keys, the same participant is informed last.
            for scene in self.interruptions(_delay_protocol):
                # A router may respond before it has informed every participant.
                if scene.is_answered_soon():
                    self.retry_after_late_commit(scene, neighbor_of(scene.keys[participant]))

    @situation("two transactions append to the same keys in opposite orders", requirement=5)
    def appends_in_opposite_orders(self) -> None:
        diagnoses = {
            "not_isolated": [Symptom.ANOMALY],
            "conflict_never_resolves": [Symptom.STUCK],
            "outcomes_disagree": [Symptom.PARTIAL],
        }
        try:
            for scene in self.interruptions(_delay_protocol):
                with self.diagnosing_transactions(misconception=diagnoses):
                    scene.meanwhile([self.append(scene.y), self.append(scene.x)])
                    scene.resume()
        except BrokenInvariant as broken:
            if broken.kind is Symptom.STUCK:
                self.rule_out_orphaned_locks()
            raise

    def rule_out_orphaned_locks(self) -> None:
        """Repeat the delays without a rival, because a conflict is to blame only if a single transaction finishes."""
        store = self.store
        for scene in self.interruptions(_delay_protocol):
            with self.diagnosing_transactions(misconception={"orphaned_locks": [Symptom.STUCK]}):
                scene.store.sleep(BRIEF_WAIT_S)
                scene.resume()
        self.store = store
        self.world = store.world

    @situation("single-key reads run at each step of a commit", requirement=2)
    def single_key_reads_during_commit(self) -> None:
        for scene in self.interruptions(_delay_protocol):
            with self.diagnosing_transactions(misconception={"read_ignores_locks": NOT_ISOLATED}):
                for _ in range(2):
                    scene.meanwhile([["read", scene.x]], [["read", scene.y]])
                scene.resume()

    @situation("single-key reads and then appends run at each step of a commit", requirement=2)
    def single_key_appends_during_commit(self) -> None:
        for scene in self.interruptions(_delay_protocol, self.read_and_append):
            with self.diagnosing_transactions(misconception={}):
                scene.meanwhile([["read", scene.x]], [["read", scene.y]])
                scene.meanwhile([self.append(scene.x)], [self.append(scene.y)])
                scene.resume()

    @situation("a read-only transaction runs at each step of a commit", requirement=2)
    def read_only_transaction_during_commit(self) -> None:
        for scene in self.interruptions(_delay_protocol):
            with self.diagnosing_transactions(misconception={"read_ignores_locks": NOT_ISOLATED}):
                scene.meanwhile([["read", scene.x], ["read", scene.y]])
                scene.resume()

    @situation("a transaction commits at each step of a read-only transaction", requirement=2)
    def commit_between_reads(self) -> None:
        for scene in self.interruptions(_delay_protocol, lambda x, y: [["read", x], ["read", y]]):
            with self.diagnosing_transactions(misconception={"reads_not_protected": [Symptom.ANOMALY]}):
                scene.meanwhile([self.append(scene.x), self.append(scene.y)])
                scene.resume()

    @situation("two transactions each read the key that the other appends to", requirement=2)
    def write_skew(self) -> None:
        for scene in self.interruptions(_delay_protocol, lambda x, y: [["read", x], self.append(y)]):
            with self.diagnosing_transactions(misconception={"reads_not_protected": [Symptom.ANOMALY]}):
                scene.meanwhile([["read", scene.y], self.append(scene.x)])
                scene.resume()

    @situation("both participants restart from snapshots at each step", requirement=8)
    def participants_restart(self) -> None:
        for scene in self.interruptions(_delay_protocol):
            with self.diagnosing_transactions(misconception={"blocks_unrelated_requests": [Symptom.STUCK]}):
                for group in ("g1", "g2"):
                    self.force_snapshot(group)
            with self.diagnosing_transactions(misconception={"forgets_prepared_transaction": INCONSISTENT}):
                scene.store.crash("g1", "g2", for_s=0.0)
                scene.meanwhile([["read", scene.x], ["read", scene.y]])
                scene.resume()

    @situation(
        "the router crashes permanently at each step, and both participants restart from snapshots", requirement=4
    )
    def router_crashes_and_participants_restart(self) -> None:
        for scene in self.interruptions(_cut_protocol):
            scene.call.is_abandoned = True
            scene.store.crash("r1")
            with self.diagnosing_transactions(misconception={"blocks_unrelated_requests": [Symptom.STUCK]}):
                for group in ("g1", "g2"):
                    self.force_snapshot(group)
            diagnoses = {"forgets_prepared_transaction": [Symptom.PARTIAL, Symptom.STALE]}
            with self.diagnosing_transactions(misconception=diagnoses):
                scene.store.crash("g1", "g2", for_s=0.0)
                scene.resume()

    @situation(
        "the router crashes permanently at each step, and the transaction's shards move to another group", requirement=8
    )
    def migration_before_recovery(self) -> None:
        for scene in self.interruptions(_cut_protocol, groups=GROUPS):
            scene.call.is_abandoned = True
            scene.store.crash("r1")
            with self.diagnosing_transactions(misconception={"migration_drops_transaction": INCONSISTENT}):
                for key in (scene.x, scene.y):
                    scene.store.reconfigure("move", shard_of(key), "g3")
                scene.store.sleep(1.0)
                scene.resume()

    @situation("the transaction's shards move to another group at each step", requirement=8)
    def migration_during_commit(self) -> None:
        for scene in self.interruptions(_delay_router, groups=GROUPS):
            with self.diagnosing_transactions(misconception={"migration_drops_transaction": INCONSISTENT}):
                for key in (scene.x, scene.y):
                    scene.store.reconfigure("move", shard_of(key), "g3")
                scene.store.sleep(1.0)
                scene.meanwhile([["read", scene.x], ["read", scene.y]])
                scene.resume()

    @situation("the router crashes at each step, and both participants leave and are shut down", requirement=4)
    def router_crashes_and_participants_leave(self) -> None:
        for scene in self.interruptions(_cut_protocol, groups=GROUPS):
            store = scene.store
            scene.call.is_abandoned = True
            store.crash("r1", for_s=0.0)
            store.reconfigure("leave", ["g1", "g2"])
            store.heal()
            store.sleep(DEPARTURE_S)
            store.crash("g1", "g2")
            # If other shards are unavailable too, the mistake may be in the routing or the migration.
            for group in ("g1", "g2"):
                store.execute(["read", self.unused_key(group)], router="r2", client=LOADER)
            diagnoses = {"needs_departed_group": [Symptom.STUCK], "migration_drops_transaction": INCONSISTENT}
            with self.diagnosing_transactions(misconception=diagnoses):
                store.verify()

    @situation("other requests run at each step of a transaction on three groups", requirement=2)
    def requests_during_commit_on_three_groups(self) -> None:
        diagnoses = {"locks_only_some_keys": NOT_ISOLATED, "conflict_never_resolves": [Symptom.STUCK]}
        for scene in self.interruptions_on_three_groups(_delay_protocol_of_three_groups):
            with self.diagnosing_transactions(misconception=diagnoses):
                scene.read_each_key_twice()
                scene.meanwhile([self.append(key) for key in reversed(scene.keys)])
                scene.resume()

    @situation("single-key reads run at each step of a transaction with several keys in each group", requirement=2)
    def reads_during_commit_of_several_keys_per_group(self) -> None:
        def keys() -> list[str]:
            x, y, z = (self.key_on(group) for group in ("g1", "g2", "g2"))
            return [x, y, z, neighbor_of(x), neighbor_of(y)]

        for scene in self.interruptions(_delay_protocol, choose_keys=keys):
            with self.diagnosing_transactions(misconception={"locks_only_some_keys": NOT_ISOLATED}):
                scene.read_each_key_twice()
                scene.resume()

    @situation("the controller and an uninvolved group are down", requirement=6)
    def controller_and_uninvolved_group_down(self) -> None:
        store = self.deploy(*GROUPS)
        keys = {group: self.key_on(group) for group in GROUPS}
        store.crash(CONTROLLER)
        for down in GROUPS:
            store.crash(down)
            with self.diagnosing_transactions(misconception={"blocks_unrelated_requests": [Symptom.STUCK]}):
                store.execute(*(self.append(keys[group]) for group in GROUPS if group != down))
            store.restart(down)
            # These reads wait until the transaction has released its locks, which may need both participants.
            store.verify()

    @situation("the router crashes permanently at each step of a transaction on three groups", requirement=4)
    def router_crashes_during_commit_on_three_groups(self) -> None:
        diagnoses = {"partial_commit": [Symptom.PARTIAL], "orphaned_locks": [Symptom.STUCK]}
        for scene in self.interruptions_on_three_groups(_isolate_router_from_three_groups):
            scene.call.is_abandoned = True
            scene.store.crash("r1")
            with self.diagnosing_transactions(misconception=diagnoses):
                scene.store.sleep(SETTLE_S)
                scene.store.verify()

    @situation(
        "the router crashes at each step of a transaction on three groups, and reads run during the recovery",
        requirement=4,
    )
    def reads_during_recovery_on_three_groups(self) -> None:
        for scene in self.interruptions_on_three_groups(_isolate_router_from_three_groups):
            store = scene.store
            scene.call.is_abandoned = True
            store.crash("r1")
            # The recovery's first message gets through, so that the transaction can take effect on only one group.
            recovery = Tripwire(GROUPS, remaining=2, action=functools.partial(_delay_recovery, store))
            store.network.tripwire = recovery
            with self.diagnosing_transactions(misconception={"locks_only_some_keys": NOT_ISOLATED}):
                store.world.reached(RECOVERY_GOAL, store.run_until(recovery.has_fired, SETTLE_S))
                store.network.tripwire = None
                store.sleep(RECOVERY_STEP_S)
                scene.read_each_key_twice()
                scene.resume()
        for group in GROUPS:
            if self.goals.get(RECOVERY_GOAL):
                return
            for scene in self.interruptions_on_three_groups(_isolate_router_from_three_groups):
                store = scene.store
                scene.call.is_abandoned = True
                store.crash("r1", for_s=0.0)
                store.heal()
                with self.diagnosing_transactions(misconception={"locks_only_some_keys": NOT_ISOLATED}):
                    store.sleep(RECOVERY_STEP_S)
                    scene.provoke_recovery(group, "r1", remaining=2, action=functools.partial(_delay_router, store))
                    scene.read_each_key_twice()
                    scene.resume()

    @situation("the router crashes permanently at each step, and other keys of the same shards are used", requirement=4)
    def neighbors_used_before_recovery(self) -> None:
        for scene in self.interruptions(_cut_protocol):
            scene.call.is_abandoned = True
            scene.store.crash("r1")
            neighbors = [neighbor_of(key) for key in scene.keys]
            scene.meanwhile(*([["read", key]] for key in neighbors), [self.append(key) for key in neighbors])
            scene.resume()
            self.exchange_shards_and_back(scene)
            self.interrupt_again(scene)

    @situation(
        "the router crashes permanently at each step, and the participants are partitioned for a long time",
        requirement=4,
    )
    def recovery_blocked_for_long(self) -> None:
        for scene in self.interruptions(_cut_protocol):
            scene.call.is_abandoned = True
            scene.store.crash("r1")
            scene.store.sleep(DEADLINE_S + SETTLE_S)
            scene.resume()
            self.interrupt_again(scene)

    @situation("the messages of the client's previous transaction are delivered again at each step", requirement=8)
    def duplicates_during_next_transaction(self) -> None:
        earlier: list[Packet] = []

        def used_keys() -> list[str]:
            keys = [self.key_on("g1"), self.key_on("g2")]
            # A session treats a duplicate of its latest request differently from an older one.
            for _ in range(2):
                self.store.execute(*(self.append(key) for key in keys))
            self.store.sleep(BRIEF_WAIT_S)
            earlier[:] = self.store.network.sent_messages()
            return keys

        for scene in self.interruptions(_cut_protocol, choose_keys=used_keys):
            scene.call.is_abandoned = True
            scene.store.crash("r1")
            scene.store.sleep(RECOVERY_STEP_S)
            scene.store.network.redeliver(earlier)
            scene.read_each_key_twice()
            scene.resume()

    @situation("a stale router receives a transaction for a group that has left and is shut down", requirement=5)
    def transaction_through_stale_router(self) -> None:
        for departed in ("g1", "g2"):
            store = self.deploy("g1", "g2")
            keys = [self.key_on("g1"), self.key_on("g2")]
            store.reconfigure("leave", [departed])
            store.sleep(SETTLE_S)
            store.crash(departed)
            store.execute(*(self.append(key) for key in keys))
            store.verify()

    @situation("the router stalls at each step, until only one group knows of the recovery", requirement=2)
    def router_overtakes_recovery(self) -> None:
        for scene in self.interruptions(_delay_router, timeout_s=LONG_DELAY_S + 2.0):
            store = scene.store
            (router_rule,) = store.network.rules
            store.world.hold_timers("r1")  # Most routers would give up before any recovery begins.
            # The recovery's first message gets through, but its response does not.
            delay = functools.partial(store.world.later, 0, functools.partial(store.hold, "g1", "g2"))
            recovery = store.network.tripwire = Tripwire(["g1", "g2"], remaining=1, action=delay)
            with self.diagnosing_transactions(misconception=DIAGNOSES_AFTER_DELAY):
                store.world.reached(RECOVERY_GOAL, store.run_until(recovery.has_fired, SETTLE_S))
                store.network.tripwire = None
                store.sleep(RECOVERY_STEP_S)
                store.network.remove_rule(router_rule)
                store.sleep(RECOVERY_STEP_S)
                store.world.release_timers("r1")
                scene.resume()
            self.interrupt_again(scene)

    @situation("random transactions, configuration changes and faults", requirement=5)
    def random_faults(self) -> None:
        for _ in range(2):
            self.run_random_script(Mix(requests=24, max_operations=3, changes=4, faults=6))

    @situation("random transactions, configuration changes and faults, with three replicas per group", requirement=5)
    def random_faults_with_replicas(self) -> None:
        self.run_random_script(Mix(requests=12, max_operations=3, changes=3, faults=4, replicas=3))

    @situation("random requests with repeated values, while the nodes that they do not need stay down", requirement=5)
    def random_consecutive_requests(self) -> None:
        for _ in range(2):
            self.run_model_script(max_operations=5, migrates=True)
        for staying, returns in zip(("g2", "g1"), self.random.sample([False, True], 2), strict=True):
            self.interrupt_and_send_on_tour(staying, returns=returns)

    def interrupt_and_send_on_tour(self, staying: str, *, returns: bool) -> None:
        """Send a shard on tour with a session and an unfinished transaction, and then probe both.

        The other participant, `staying`, is isolated from the groups meanwhile, so that no recovery can finish.
        """
        unanswered: list[Call] = []

        def keys_with_session() -> list[str]:
            keys = [self.key_on("g1"), self.key_on("g2")]
            unanswered[:] = [self.store.execute_and_lose_response(*self.read_and_append(*keys))]
            unanswered[0].is_abandoned = True  # A run that ends before the interruption does not wait for the retry.
            self.store.sleep(BRIEF_WAIT_S)
            return keys

        def isolate(store: Deployment) -> None:
            _isolate_router_from_three_groups(store)
            store.cut(staying, *(group for group in GROUPS if group != staying))

        for scene in self.interruptions(isolate, groups=GROUPS, choose_keys=keys_with_session):
            scene.call.is_abandoned = True
            scene.store.crash("r1")
            self.send_on_tour(scene.x if staying == "g2" else scene.y, returns=returns)
            scene.read_each_key_twice()
            unanswered[0].is_abandoned = False
            scene.store.retry(unanswered[0], ["r2"])
            scene.resume()

    @situation("random requests and faults in the middle of a random transaction", requirement=4)
    @weight(RANDOM_INTERRUPTIONS)
    def random_interruptions(self) -> None:
        """Stop one or two transactions at a random message, disturb their shards, and then let them end."""
        groups = GROUPS[: self.random.choice([2, 2, 3])]
        store = self.deploy(*groups)
        keys = [self.key_on(group) for group in (*groups, "g1")[: self.random.randint(2, 4)]]
        neighbors = [neighbor_of(key) for key in keys]
        # The same client has already finished some transactions, whose messages can return.
        for _ in range(self.random.randint(1, 2)):
            store.execute(*self.random_operations(keys))
        store.sleep(RECOVERY_STEP_S)
        key_sets = self.random.choice([[keys], [keys], [keys, neighbors], [keys, keys]])
        delay = _delay_protocol if len(groups) == 2 else _delay_protocol_of_three_groups
        point = self.random.randint(2, (2 * len(keys) - 1) * len(key_sets))
        tripwire = store.network.tripwire = Tripwire(["r1", *groups], point, functools.partial(delay, store))
        calls = [store.start(*self.random_operations(chosen)) for chosen in key_sets]
        _runs_into(tripwire, calls[0], store)
        scene = Interruption(store, calls[0], keys, point)
        if self.random.random() < 0.6:
            for call in calls:
                call.is_abandoned = True
            store.crash("r1")
            for rule in store.network.rules:
                rule.held.clear()
        for _ in range(3):
            self.disturb_at_random(scene, groups, self.random.choice([keys, neighbors]))
        store.heal()
        if self.random.random() < 0.3:
            crash = functools.partial(store.crash, *(f"{group}-{AGENT}" for group in groups), for_s=0.1)
            store.network.tripwire = Tripwire(groups, self.random.randint(1, 3), lambda: store.world.later(0, crash))
        store.wait()
        store.execute(*(self.append(key) for key in keys), router="r2")
        store.verify()

    def disturb_at_random(self, scene: Interruption, groups: Sequence[str], keys: Sequence[str]) -> None:
        """Send requests for `keys`, move one of their shards, restart a group or deliver old messages again."""
        store = scene.store
        kind = self.random.choice(["requests", "requests", "transaction", "move", "restart", "duplicates"])
        if kind == "move":
            store.reconfigure("move", shard_of(self.random.choice(keys)), self.random.choice(groups))
            store.sleep(BRIEF_WAIT_S)
        elif kind == "restart":
            store.crash(self.random.choice(groups), for_s=0.0)
            store.sleep(RECOVERY_STEP_S)
        elif kind == "duplicates":
            store.network.redeliver(store.network.delivered_messages())
            store.sleep(RECOVERY_STEP_S)
        else:
            operations = self.random_operations(keys)
            for request in [operations] if kind == "transaction" else [[operation] for operation in operations]:
                if store.idle_client() is not None:
                    scene.meanwhile(request)

    def random_operations(self, keys: Sequence[str]) -> list[list]:
        """Return a read or an append for each key, in a random order."""
        share = self.random.choice([0.0, 0.5, 0.5, 1.0, 1.0])
        shuffled = self.random.sample(keys, len(keys))
        return [self.append(key) if self.random.random() < share else ["read", key] for key in shuffled]

    def read_and_append(self, x: str, y: str) -> list[list]:
        """Return a transaction that reads and appends to both keys."""
        return [["read", x], self.append(x), self.append(y), ["read", y]]

    def interruptions(
        self,
        fault: Callable[[Deployment], None],
        operations: Callable[..., list[list]] | None = None,
        routers: Sequence[str] = ("r1",),
        groups: Sequence[str] = ("g1", "g2"),
        timeout_s: float = CLIENT_TIMEOUT_S,
        choose_keys: Callable[[], list[str]] | None = None,
    ) -> Iterator[Interruption]:
        """Run a transaction repeatedly, and start `fault` one message later each time. Yield after each fault.

        Args:
            fault: Starts a network fault.
            operations: Returns the transaction for the keys, which are its arguments. By default, it appends to each.
            routers: The routers that the client tries in turn.
            groups: The groups of the configuration.
            timeout_s: How long the client waits for each attempt.
            choose_keys: Returns the transaction's keys. By default, it has one key of g1 and one of g2.
        """
        # A fault before the first message would only postpone the whole transaction.
        for point in self.points(first=2):
            store = self.deploy(*groups)
            keys = choose_keys() if choose_keys else [self.key_on("g1"), self.key_on("g2")]
            sites = {"r1", *(self.owners[shard_of(key)] for key in keys)}
            tripwire = Tripwire(sites, remaining=point, action=functools.partial(fault, store))
            store.network.tripwire = tripwire
            transaction = operations(*keys) if operations else [self.append(key) for key in keys]
            call = store.start(*transaction, routers=routers)
            call.timeout_s = timeout_s
            if not _runs_into(tripwire, call, store):
                store.verify()
                return
            yield Interruption(store, call, keys, point)

    def interrupt_again(self, scene: Interruption) -> None:
        """Abandon a second transaction on the same keys at the same step, and repeat the first one's messages.

        The groups then recover a transaction while they still have the records, locks and timers of the first.
        """
        store = scene.store
        store.restart("r1")
        for key in scene.keys:  # The router learns the owners, so that it sends the same messages as before.
            store.execute(["read", key], client=LOADER)
        earlier = store.network.delivered_messages()
        cut = functools.partial(_cut_protocol, store)
        tripwire = store.network.tripwire = Tripwire(["r1", "g1", "g2"], scene.point, cut)
        call = store.start(*(self.append(key) for key in scene.keys))
        if _runs_into(tripwire, call, store):
            call.is_abandoned = True
            store.crash("r1")
            store.sleep(RECOVERY_STEP_S)
        store.network.redeliver(earlier)
        store.sleep(BRIEF_WAIT_S + len(earlier) * REDELIVERY_GAP_S)
        scene.read_each_key_twice()
        scene.resume()

    def retry_after_late_commit(self, scene: Interruption, key: str) -> None:
        """Let the client's next request overtake the end of its transaction. It loses the response, and retries."""
        store = scene.store
        assert scene.call.request is not None
        call = store.start(self.append(key), routers=["r2"], client=scene.call.request.client)
        call.loses_response = True
        if store.run_until(lambda: not call.loses_response, BRIEF_WAIT_S):
            store.heal()
            store.sleep(SETTLE_S)
            store.retry(call, ["r2"])
        call.loses_response = False  # Otherwise, the request still waits for a lock on the whole shard.
        scene.resume()

    def exchange_shards_and_back(self, scene: Interruption) -> None:
        """Let the participants exchange their shards twice. Each time, a transaction arrives before the shards do."""
        store = scene.store
        for owners in (("g2", "g1"), ("g1", "g2")):
            store.cut("g1", "g2")
            for key, group in zip(scene.keys, owners, strict=True):
                store.reconfigure("move", shard_of(key), group)
            store.sleep(TOUR_STEP_S)
            scene.meanwhile(self.read_and_append(*scene.keys))
            store.heal()
            store.wait()

    def interruptions_on_three_groups(self, fault: Callable[[Deployment], None]) -> Iterator[Interruption]:
        """Return the `interruptions` of a transaction that appends to one key of each of three groups."""
        return self.interruptions(fault, groups=GROUPS, choose_keys=lambda: [self.key_on(group) for group in GROUPS])

    @contextlib.contextmanager
    def diagnosing_transactions(self, misconception: Mapping[str, Collection[Symptom]]) -> Iterator[None]:
        """Blame each misconception for its symptoms, with two additions that hold in every case.

        A duplicated append always proves the same mistake. An append that becomes visible only after its
        acknowledgement proves that a read did not wait for it, unless `misconception` has another explanation.
        """
        diagnoses = {"applies_transaction_twice": [Symptom.DUPLICATE], **misconception}
        diagnoses.setdefault("read_ignores_locks", [Symptom.STALE])
        with contextlib.ExitStack() as blocks:
            for name, symptoms in reversed(diagnoses.items()):  # The innermost block takes precedence.
                given = self.has_blocked_key if name == "orphaned_locks" else lambda: True
                blocks.enter_context(self.blaming(name, *symptoms, given=given))
            yield

    def has_blocked_key(self) -> bool:
        """Return whether one of the case's keys refuses a new append. A request can also be stuck without a lock.

        The appends go to a repetition of the case, so that the reported run still ends at the missed deadline.
        """
        if not self.explains:
            return False
        repetition = type(self)(self.kinds, self.title, self.seed)
        repetition.explains = False
        with contextlib.suppress(BrokenInvariant):
            getattr(repetition, all_cases(type(self))[self.title])()
        store = repetition.store

        def is_served(key: str) -> bool:
            call = store.start(["append", key, 0], routers=["r2"], client=LOADER)
            return store.run_until(lambda: call.is_done, SETTLE_S)

        try:
            return not all(is_served(key_in(shard)) for shard in sorted(self._used_shards))
        except BrokenInvariant:  # Another failure proves no lock, and it is not part of the reported run.
            return False

    def complete_failure(self, broken: BrokenInvariant) -> None:
        """Cite the requirement about a crashed router only if the run has a crash."""
        if broken.misconception == "orphaned_locks":
            broken.requirement = 4 if self.world.trace.of_kind("crash") else "router gives up"
        super().complete_failure(broken)
