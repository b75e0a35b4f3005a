"""The check of milestone 18.3: a shard must move with its data and its sessions, while clients keep using it."""

from __future__ import annotations

import functools
import itertools
import json

from labsupport.checks.run import situation
from labsupport.lessons.l18_sharded_store.checks.model_scripts import BRIEF_WAIT_S, CLEANUP_S, SETTLE_S
from labsupport.lessons.l18_sharded_store.checks.random_scripts import Mix
from labsupport.lessons.l18_sharded_store.checks.store_trial import TOUR_STEP_S, StoreTrial
from labsupport.lessons.l18_sharded_store.contract import AGENT, CONTROLLER, NUM_SHARDS, group_of, shard_of
from labsupport.lessons.l18_sharded_store.deployment import LOADER, key_in, neighbor_of
from labsupport.lessons.l18_sharded_store.failures import INCONSISTENT, MISSING_DATA, StoreFailed, Symptom
from labsupport.lessons.l18_sharded_store.network import Tripwire
from labsupport.node.faults import Link
from labsupport.sim.evidence import Last
from labsupport.sim.scripted import Packet

SLOW_LINK = Link(delay_ms=50.0, distribution="constant")
EARLY_CLEANUP_S = 0.5
MAX_REPEATED = 200  # Most messages of a long run are polls, and the latest ones include the last handoff.
HANDOFF_GOAL = "the handoff is under way"


class MigrationCheck(StoreTrial):
    """Test single-key requests while shards with data change their owner."""

    passed = "shards moved with their data and sessions, and every history was linearizable"

    @situation("a group joins, and the first group leaves and is shut down", requirement=3)
    def first_group_replaced_and_shut_down(self) -> None:
        store = self.deploy("g1", spare=["g2"])
        for _ in range(3):
            store.execute(self.append(self.key_on("g1")))
        store.reconfigure("join", ["g2"])
        store.sleep(SETTLE_S)
        store.reconfigure("leave", ["g1"])
        store.sleep(SETTLE_S)
        store.crash("g1")
        with self.blaming("data_left_behind", *MISSING_DATA):
            store.verify()

    @situation("the new owner receives a read before the shard has arrived", requirement=1)
    def read_before_shard_arrives(self) -> None:
        store = self.deploy("g1", "g2")
        key = self.written_key("g1")
        store.cut("g1", "g2", "r2")
        self.move(key, "g2")
        store.crash("r2", for_s=0.1)
        store.sleep(1.0)
        call = store.start(["read", key], routers=["r2"])
        store.run_until(lambda: call.is_done, 0.5)
        store.heal()
        # If the data never arrives, the cause may be the handoff instead of the early read.
        with self.blaming("serves_before_data", Symptom.STALE), self.blaming("handoff_not_recoverable", Symptom.STUCK):
            store.wait()
            store.sleep(SETTLE_S)
            store.verify()

    @situation("clients keep appending while their shard moves over a slow link", requirement=1)
    def appends_during_handoff(self) -> None:
        store = self.deploy("g1", "g2")
        key = self.written_key("g1")
        store.disturb("g1", "g2", link=SLOW_LINK, effect="take 50 ms")
        store.cut("r1", CONTROLLER)
        tripwire = store.network.tripwire = Tripwire(["g1", "g2"], remaining=1, action=lambda: None)
        self.move(key, "g2")
        store.world.reached(HANDOFF_GOAL, store.run_until(tripwire.has_fired, SETTLE_S))
        for _ in range(5):
            store.start(self.append(key), routers=["r1"])
            store.sleep(0.04)
        store.heal()
        with self.blaming("serves_after_handoff", *MISSING_DATA):
            store.wait()
            store.sleep(1.0)
            store.verify()

    @situation("the old owner learns of the move late", requirement=1)
    def old_owner_lags(self) -> None:
        store = self.deploy("g1", "g2")
        key = self.written_key("g1")
        store.cut(CONTROLLER, "g1", "r1")
        self.move(key, "g2")
        store.crash("r2", for_s=0.1)
        store.sleep(1.0)
        for operation, router in ((self.append(key), "r2"), (["read", key], "r1"), (self.append(key), "r1")):
            store.start(operation, routers=[router])
            store.sleep(0.2)
        store.heal()
        with self.blaming("serves_after_handoff", *INCONSISTENT):
            store.wait()
            store.sleep(1.0)
            store.verify()

    @situation("the new owner learns of the move late", requirement=4)
    def new_owner_lags(self) -> None:
        store = self.deploy("g1", "g2")
        key = self.written_key("g1")
        store.cut(CONTROLLER, "g2")
        self.move(key, "g2")
        store.sleep(SETTLE_S)
        store.heal()
        with self.blaming("handoff_not_recoverable", Symptom.STUCK, Symptom.LOST):
            store.verify()

    @situation("a client retries an append after its shard has moved", requirement=2)
    def retry_after_move(self) -> None:
        store = self.deploy("g1", "g2")
        key = self.key_on("g1")
        store.cut("g1", "r1", one_way=True)
        store.start(self.append(key), routers=["r1"])
        store.sleep(0.1)
        self.move(key, "g2")
        store.sleep(SETTLE_S)
        store.heal()
        with self.blaming("applied_again_after_move", Symptom.DUPLICATE):
            store.verify()

    @situation("a shard brings an older session to a group that has a newer one", requirement=2)
    def shard_brings_older_session(self) -> None:
        store = self.deploy("g1", "g2")
        moving = self.written_key("g1")
        call = store.execute_and_lose_response(self.append(self.key_on("g2")))
        self.move(moving, "g2")
        store.sleep(SETTLE_S)
        store.retry(call, ["r2"])
        with self.blaming("overwrites_sessions", Symptom.DUPLICATE):
            store.verify()

    @situation("a migration waits for a group that is down, while clients use other shards", requirement=6)
    def group_down_during_migration(self) -> None:
        for down, running in (("g1", "g2"), ("g2", "g1")):
            store = self.deploy("g1", "g2")
            moving = self.written_key("g1")
            staying = self.key_on(running)
            store.crash(down)
            self.move(moving, "g2")
            store.crash("r2", for_s=0.1)
            store.sleep(1.0)
            with self.blaming("blocks_other_shards", Symptom.STUCK):
                store.execute(self.append(staying), router="r1")
                store.execute(self.append(staying), router="r2")
            store.restart(down)
            store.verify()

    @situation("a group misses several configurations", requirement=4)
    def missed_configurations(self) -> None:
        for down in ("g1", "g2"):
            store = self.deploy("g1", "g2", "g3")
            returning = self.written_key("g1")
            traveling = self.written_key("g2")
            store.crash(down)
            for key, group in ((returning, "g2"), (traveling, "g1"), (returning, "g1"), (traveling, "g3")):
                self.move(key, group)
                store.sleep(0.6)
            store.restart(down)
            with self.blaming("mishandles_missed_configurations", Symptom.STUCK, *MISSING_DATA):
                store.sleep(SETTLE_S)
                store.verify()

    @situation("a shard moves back and forth, and old messages are delivered again", requirement=5)
    def delayed_duplicates(self) -> None:
        store = self.deploy("g1", "g2")
        key = self.written_key("g1")
        for group in ("g2", "g1"):
            self.move(key, group)
            store.sleep(SETTLE_S)
            store.execute(self.append(key))
        earlier = store.network.sent_messages()
        # The duplicates do not include this append, so they cannot restore it after they have erased it.
        store.execute(self.append(key))
        with self.blaming("accepts_stale_handoff", Symptom.STUCK, *INCONSISTENT):
            # The duplicates arrive once while g1 serves the shard, and once in the middle of the next move to g2.
            store.network.redeliver(earlier)
            store.sleep(0.2)
            store.execute(self.append(key))
            store.cut("g1", "g2")
            self.move(key, "g2")
            store.sleep(1.0)
            store.network.redeliver(earlier)
            store.sleep(0.2)
            store.heal()
            store.verify()

    @situation("the handoff is interrupted at each message, and both groups restart from snapshots", requirement=4)
    def interrupted_handoff(self) -> None:
        for is_delivered in (False, True):
            for point in self.points(first=1):
                if not self.interrupt_handoff(point, is_delivered):
                    break

    def interrupt_handoff(self, point: int, is_delivered: bool) -> bool:
        """Cut the link between the groups at their message number `point`. Return False if there is no such message.

        If `is_delivered` is true, that message still arrives, and only its response is lost.
        """
        store = self.deploy("g1", "g2")
        key = self.written_key("g1")
        marker = self.append_marker(key)

        def cut() -> None:
            if is_delivered:
                store.world.later(0, lambda: store.cut("g1", "g2"))
            else:
                store.cut("g1", "g2")

        tripwire = store.network.tripwire = Tripwire(["g1", "g2"], remaining=point, action=cut)
        self.move(key, "g2")
        if not store.world.reached(HANDOFF_GOAL, store.run_until(tripwire.has_fired, SETTLE_S)):
            return False
        with self.blaming("blocks_other_shards", Symptom.STUCK):
            for group in ("g1", "g2"):
                self.force_snapshot(group)
        with self.blaming("handoff_not_recoverable", Symptom.STUCK, *MISSING_DATA):
            store.crash("g1", "g2", for_s=0.1)
            store.heal()
            store.verify()
        # Most stores have deleted the shard long before the limit, so look early to save simulated time.
        store.sleep(EARLY_CLEANUP_S)
        if self.is_in_next_snapshot(marker):
            store.sleep(CLEANUP_S - EARLY_CLEANUP_S)
            self.require_deleted(marker, since=f"{CLEANUP_S:g} s after the fault had ended")
        return True

    @situation("the new owner restarts from a snapshot, and clients retry", requirement=2)
    def restart_after_move(self) -> None:
        store = self.deploy("g1", "g2")
        key = self.key_on("g1")
        before_move = store.execute_and_lose_response(self.append(key))
        self.move(key, "g2")
        store.sleep(SETTLE_S)
        after_move = store.execute_and_lose_response(self.append(key))
        self.force_snapshot("g2")
        store.crash("g2", for_s=0.1)
        store.retry(before_move, ["r2"])
        store.retry(after_move, ["r2"])
        with self.blaming("incomplete_snapshot", Symptom.DUPLICATE, *MISSING_DATA):
            store.verify()

    @situation("the old owner deletes a shard that it has handed over", requirement=7)
    def old_owner_has_obsolete_shard(self) -> None:
        store = self.deploy("g1", "g2")
        key = self.written_key("g1")
        marker = self.append_marker(key)
        self.move(key, "g2")
        store.sleep(SETTLE_S)
        self.require_deleted(marker, since=f"{SETTLE_S:g} s after its shard was assigned to g2")
        store.verify()
        self.move(key, "g1")
        store.sleep(SETTLE_S)
        marker = self.append_marker(key)
        self.move(key, "g2")
        store.sleep(SETTLE_S)
        self.require_deleted(marker, since=f"{SETTLE_S:g} s after its shard was assigned to g2 again")
        store.verify()

    @situation("the new owner's messages are lost until the configuration has changed again", requirement=7)
    def confirmation_lost_until_next_configuration(self) -> None:
        store = self.deploy("g1", "g2")
        key = self.written_key("g1")
        marker = self.append_marker(key)
        store.cut("g2", "g1", one_way=True)
        # The second command moves nothing, but it lets the new owner advance to a later configuration.
        for _ in range(2):
            self.move(key, "g2")
            store.sleep(1.0)
        store.heal()
        store.sleep(CLEANUP_S)
        self.require_deleted(marker, since=f"{CLEANUP_S:g} s after the fault had ended")
        self.move(key, "g1")
        with self.blaming("handoff_not_recoverable", Symptom.STUCK, Symptom.LOST):
            store.sleep(SETTLE_S)
            store.verify()
        # The confirmation is the response to a push, or a later request of the new or of the old owner.
        for unheard, point in (("g2", 1), ("g2", 2), ("g1", 2)):
            self.return_before_confirmation(key, unheard, point)

    @situation("different requests append the same value", requirement=2)
    def repeated_values(self) -> None:
        self.deploy("g1")
        self.require_repeated_values_kept()

    @situation("a group joins or leaves while one of its two partners is down", requirement=4)
    def change_with_two_partners(self) -> None:
        for kind, down in itertools.product(("join", "leave"), ("g2", "g3")):
            store = self.deploy("g2", "g3", spare=["g1"]) if kind == "join" else self.deploy("g1", "g2", "g3")
            for shard in range(NUM_SHARDS):
                store.execute(self.append(key_in(shard)))
            store.crash(down, for_s=1.5)
            # The second change arrives while only some transfers of the first are complete.
            store.reconfigure(kind, ["g1"])
            store.reconfigure("move", self.random.randrange(NUM_SHARDS), down)
            store.sleep(1.5 + SETTLE_S)
            store.verify()

    @situation("a group hands over all ten shards at once, and is then shut down", requirement=3)
    def all_shards_move(self) -> None:
        store = self.deploy("g1", "g2")
        for shard, owner in enumerate(self.owners):
            store.execute(self.append(key_in(shard)))
            if owner == "g2":
                store.reconfigure("move", shard, "g1")
        store.sleep(NUM_SHARDS / 2 * SETTLE_S)
        store.reconfigure("leave", ["g1"])
        store.sleep(SETTLE_S)
        store.crash("g1")
        store.verify()
        # The group that has left joins again, and leaves a second time.
        store.restart("g1")
        for kind in ("join", "leave"):
            store.reconfigure(kind, ["g1"])
            store.sleep(SETTLE_S)
            for shard in range(NUM_SHARDS):
                store.execute(self.append(key_in(shard)))
        store.crash("g1")
        store.verify()

    @situation("a migration waits for half a minute", requirement=4)
    def long_partition(self) -> None:
        store = self.deploy("g1", "g2")
        key = self.written_key("g1")
        store.cut("g1", "g2")
        self.move(key, "g2")
        store.sleep(35.0)
        store.heal()
        store.verify()
        for group in ("g1", "g2"):
            self.move_again(key, group)

    @situation("a minority of the replicas is partitioned, and later down", requirement=1)
    def minority_fails(self) -> None:
        self.run_model_script(max_operations=1, migrates=True, replicas=3)

    @situation("random requests, configuration changes and faults", requirement=4)
    def random_faults(self) -> None:
        for _ in range(2):
            self.run_random_script(Mix(requests=30, max_operations=1, changes=6, faults=6))

    @situation("random requests, configuration changes and faults, with three replicas per group", requirement=4)
    def random_faults_with_replicas(self) -> None:
        self.run_random_script(Mix(requests=16, max_operations=1, changes=4, faults=4, replicas=3))

    @situation("random requests with repeated values, while the nodes that they do not need stay down", requirement=4)
    def random_consecutive_requests(self) -> None:
        for _ in range(2):
            self.run_model_script(max_operations=1, migrates=True)
        for returns in (False, True):
            store = self.deploy("g1", "g2", "g3")
            key = self.key_on("g1")
            call = store.execute_and_lose_response(self.append(key))
            self.send_on_tour(key, returns=returns)
            store.retry(call, ["r2"])
            store.verify()

    @situation("a shard returns to a group and leaves again, while its first handoff is unconfirmed", requirement=4)
    def second_stay(self) -> None:
        store = self.deploy("g1", "g2", "g3")
        key = self.written_key("g1")

        def is_inquiry(packet: Packet) -> bool:
            ends = (group_of(packet.sender), group_of(packet.receiver))
            return ends == ("g1", "g2") and packet.in_reply_to is None

        def is_appended() -> bool:
            call = store.start(self.append(key))
            return store.run_until(lambda: call.is_done, SETTLE_S)

        # A new owner can still fetch the shard, but g1 cannot find out that it may delete its frozen copy.
        loss = store.world.drop(what="the requests from g1 to g2", selects=is_inquiry)
        for group in ("g2", "g3", "g1", "g3"):
            self.move(key, group)
            store.sleep(TOUR_STEP_S)
            if not is_appended():  # A design that pushes the shard has to wait until the fault ends.
                break
        store.world.lift(loss)
        store.verify()

    def move_again(self, key: str, group: str) -> None:
        """Move a shard to one of its former owners, and stall the handoff while old messages and a read arrive."""
        store = self.store
        earlier = store.network.delivered_messages()[-MAX_REPEATED:]
        call = store.execute_and_lose_response(self.append(key))
        store.cut("g1", "g2")
        self.move(key, group)
        store.sleep(TOUR_STEP_S)
        store.network.redeliver(earlier)
        store.start(["read", key], routers=["r2"])
        store.sleep(BRIEF_WAIT_S)
        # An agent that restarts may number its handoffs again.
        store.crash(f"g1-{AGENT}", f"g2-{AGENT}", for_s=0.0)
        store.heal()
        store.retry(call, ["r2"])
        store.verify()

    def return_before_confirmation(self, key: str, unheard: str, point: int) -> None:
        """Move a shard from g1 to g2 and back, and delay one group's messages from the handoff's request `point` on."""
        store = self.store
        delay = functools.partial(store.hold, unheard, "g1" if unheard == "g2" else "g2", one_way=True)
        store.network.tripwire = Tripwire(["g1", "g2"], remaining=point, action=delay)
        for group in ("g2", "g1"):
            self.move(key, group)
            store.sleep(TOUR_STEP_S)
            store.start(self.append(key))
            store.sleep(BRIEF_WAIT_S)
        store.network.tripwire = None
        # The requests of the second handoff overtake the confirmation of the first.
        for rule in store.network.rules:
            store.network.redeliver(packet for packet in reversed(rule.held) if packet.in_reply_to is None)
        store.sleep(0.1)
        store.heal()
        store.sleep(TOUR_STEP_S)
        store.verify()

    def append_marker(self, key: str) -> str:
        """Append a value that is easy to find on a disk to another key in the shard of `key`, and return it.

        No client reads that other key, because the result of a read may stay in a session of the old owner.
        """
        marker = f"value-{self.random.randrange(10**6)}"
        self.store.execute(["append", neighbor_of(key), marker], client=LOADER)
        return marker

    def is_in_next_snapshot(self, marker: str) -> bool:
        """Make g1 take a snapshot, and return whether `marker` is still on its disk."""
        self.force_snapshot("g1")
        return marker in json.dumps(self.store.world.hosts["g1-a"].disk)

    def require_deleted(self, marker: str, since: str) -> None:
        """Make g1 take a snapshot, and fail if `marker` is still on its disk. `since` says how long it has had."""
        if self.is_in_next_snapshot(marker):
            sentence = f"g1 still stores {marker!r} in a snapshot that it took {since}"
            raise StoreFailed(
                Symptom.WRONG_RESULT, sentence, misconception="keeps_orphaned_data", about=Last("save", "g1-a")
            )

    def written_key(self, group: str) -> str:
        """Return a key in a new shard of `group`, after appending a value to it."""
        key = self.key_on(group)
        self.store.execute(self.append(key))
        return key

    def move(self, key: str, group: str) -> None:
        """Assign the shard of `key` to `group`, without waiting for the migration."""
        self.store.reconfigure("move", shard_of(key), group)
