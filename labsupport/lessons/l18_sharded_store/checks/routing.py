"""The check of milestone 18.2: requests must reach the right group exactly once, even through a stale router.

Only shards without data change their owner here, so that a store without migration passes.
"""

from __future__ import annotations

from labsupport.checks.run import situation
from labsupport.lessons.l18_sharded_store.checks.model_scripts import BRIEF_WAIT_S, SETTLE_S
from labsupport.lessons.l18_sharded_store.checks.random_scripts import Mix
from labsupport.lessons.l18_sharded_store.checks.store_trial import StoreTrial
from labsupport.lessons.l18_sharded_store.contract import CONTROLLER, shard_of
from labsupport.lessons.l18_sharded_store.deployment import CLIENT_TIMEOUT_S, ROUTERS, key_in
from labsupport.lessons.l18_sharded_store.failures import MISSING_DATA, Symptom


class RoutingCheck(StoreTrial):
    """Test single-key requests with a configuration that is fixed or changes only for empty shards."""

    passed = "every request reached the owner of its shard and took effect once, even through a stale router"

    @situation("clients append and read through both routers", requirement=1)
    def no_faults(self) -> None:
        store = self.deploy("g1", "g2")
        for key in (self.key_on("g1"), self.key_on("g2")):
            store.execute(self.append(key), router="r1")
            store.execute(["read", key], router="r2")
            store.execute(self.append(key), router="r2")
        store.verify()

    @situation("a request arrives before any group has joined", requirement="early request")
    def request_before_first_join(self) -> None:
        store = self.create(["g1"])
        store.start(self.append(key_in(0)))
        store.sleep(0.3)
        store.reconfigure("join", ["g1"])
        store.verify()

    @situation("one group is down", requirement=3)
    def one_group_down(self) -> None:
        for down, running in (("g1", "g2"), ("g2", "g1")):
            store = self.deploy("g1", "g2")
            unavailable = self.key_on(down)
            available = self.key_on(running)
            store.crash(down)
            store.start(self.append(unavailable))
            store.sleep(0.1)
            with self.blaming("depends_on_other_group", Symptom.STUCK):
                store.execute(self.append(available))
            store.restart(down)
            with self.blaming("applies_retry_twice", Symptom.DUPLICATE):
                store.verify()

    @situation("the controller is down", requirement=4)
    def controller_down(self) -> None:
        store = self.deploy("g1", "g2")
        key = self.key_on("g1")
        store.crash(CONTROLLER)
        store.sleep(SETTLE_S)
        with self.blaming("depends_on_controller", Symptom.STUCK):
            store.execute(self.append(key))
            store.verify()

    @situation("a group's responses to the router are lost", requirement=1)
    def group_response_lost(self) -> None:
        store = self.deploy("g1")
        key = self.key_on("g1")
        store.cut("g1", "r1", one_way=True)
        store.start(self.append(key))
        store.sleep(CLIENT_TIMEOUT_S / 2)
        store.heal()
        with self.blaming("applies_retry_twice", Symptom.DUPLICATE):
            store.verify()

    @situation("a client loses the response and retries at the other router", requirement=1)
    def client_response_lost(self) -> None:
        store = self.deploy("g1")
        key = self.key_on("g1")
        for operation in (self.append(key), ["read", key]):
            call = store.execute_and_lose_response(operation)
            store.execute(self.append(key))
            store.retry(call, ["r2"])
            store.wait()
        with self.blaming("applies_retry_twice", Symptom.DUPLICATE):
            store.verify()

    @situation("a duplicate arrives after the client's next request", requirement=1)
    def late_duplicate(self) -> None:
        store = self.deploy("g1")
        key = self.key_on("g1")
        store.execute(self.append(key))
        earlier = store.network.sent_messages()
        store.execute(self.append(key))
        store.network.redeliver(earlier)
        store.sleep(0.2)
        with self.blaming("applies_old_request", Symptom.DUPLICATE):
            store.verify()

    @situation("a group restarts from a snapshot, and a client retries", requirement=7)
    def restart_from_snapshot(self) -> None:
        store = self.deploy("g1")
        key = self.key_on("g1")
        store.execute(self.append(key))
        call = store.execute_and_lose_response(self.append(key))
        self.force_snapshot("g1")
        store.crash("g1", "r1", "r2", for_s=0.1)
        store.retry(call, ["r2"])
        with self.blaming("incomplete_snapshot", Symptom.DUPLICATE, *MISSING_DATA):
            store.verify()
        # The next snapshot comes from a restored state, and the restarted router may number its commands again.
        call = store.execute_and_lose_response(self.append(key))
        store.execute(self.append(key))
        self.force_snapshot("g1")
        store.crash("g1", "r1", "r2", for_s=0.1)
        store.retry(call, ["r1"])
        store.execute(self.append(key))
        store.verify()

    @situation("a router has a stale configuration", requirement=6)
    def stale_router(self) -> None:
        store = self.deploy("g1", "g2")
        key = self.key_on("g1")
        store.cut("r1", CONTROLLER)
        store.reconfigure("move", shard_of(key), "g2")
        store.crash("r2", for_s=0.1)
        store.sleep(SETTLE_S)
        call = store.start(self.append(key), routers=["r1"])
        store.run_until(lambda: call.is_done, 0.5)
        store.heal()
        with self.blaming("serves_foreign_shard", *MISSING_DATA), self.blaming("keeps_stale_map", Symptom.STUCK):
            store.verify()

    @situation("a router with a stale configuration reads after an append at the new owner", requirement=5)
    def read_through_stale_router(self) -> None:
        store = self.deploy("g1", "g2")
        key = self.key_on("g1")
        store.cut("r1", CONTROLLER)
        store.reconfigure("move", shard_of(key), "g2")
        store.sleep(SETTLE_S)
        store.execute(self.append(key), router="r2")
        call = store.start(["read", key], routers=["r1"])
        store.run_until(lambda: call.is_done, 0.5)
        store.heal()
        with self.blaming("serves_foreign_shard", *MISSING_DATA):
            store.verify()

    @situation("a stale router's group has left and is shut down", requirement=6)
    def previous_owner_shut_down(self) -> None:
        store = self.deploy("g1", "g2")
        key = self.key_on("g1")
        store.cut("r1", CONTROLLER)
        store.reconfigure("leave", ["g1"])
        store.sleep(SETTLE_S)
        store.execute(self.append(key), router="r2")
        store.crash("g1")
        store.heal()
        with self.blaming("no_refresh_on_timeout", Symptom.STUCK):
            store.execute(self.append(key), router="r1")
        store.verify()

    @situation("the leader of three replicas crashes", requirement=7)
    def leader_crashes(self) -> None:
        store = self.deploy("g1", replicas=3)
        key = self.key_on("g1")
        store.execute(self.append(key))
        call = store.execute_and_lose_response(self.append(key))
        store.crash(store.last_responder("g1"))
        store.retry(call, ["r2"])
        store.verify()

    @situation("different requests append the same value", requirement=1)
    def repeated_values(self) -> None:
        self.deploy("g1")
        self.require_repeated_values_kept()

    @situation("the controller and one group are down for a long time", requirement=4)
    def controller_and_group_down(self) -> None:
        store = self.deploy("g1", "g2")
        available = self.key_on("g1")
        unavailable = self.key_on("g2")
        store.crash(CONTROLLER, "g2")
        store.start(self.append(unavailable))
        for pause_s in (1.0, 35.0):
            store.sleep(pause_s)
            store.execute(self.append(available))
        store.restart(CONTROLLER, "g2")
        store.verify()

    @situation("the configuration changes after a long time without requests", requirement=5)
    def change_after_idle_period(self) -> None:
        store = self.deploy("g1", "g2")
        key = self.key_on("g1")
        store.sleep(15.0)
        store.reconfigure("move", shard_of(key), "g2")
        store.sleep(SETTLE_S)
        store.crash("g1")
        store.cut("g2", CONTROLLER)
        store.execute(self.append(key))
        store.verify()
        store.heal()
        store.restart("g1")
        self.reassign_repeatedly()

    @situation("random requests, crashes and network faults", requirement=2)
    def random_faults(self) -> None:
        self.run_random_script(Mix(requests=30, max_operations=1, changes=0, faults=8))

    @situation("random requests with repeated values, while the nodes that they do not need stay down", requirement=6)
    def random_consecutive_requests(self) -> None:
        for _ in range(2):
            self.run_model_script(max_operations=1, migrates=False)

    @situation("a minority of the replicas is partitioned, and later down", requirement=7)
    def minority_fails(self) -> None:
        self.run_model_script(max_operations=1, migrates=False, replicas=3)

    def reassign_repeatedly(self) -> None:
        """Move an empty shard back and forth, so that each group loses it again and each router is stale again."""
        store = self.store
        key = self.key_on("g1")
        for group in ("g2", "g1"):
            store.reconfigure("move", shard_of(key), group)
            store.sleep(SETTLE_S)
            for router in ROUTERS:
                store.execute(["read", key], router=router)
        earlier = store.network.delivered_messages()
        store.cut("r1", CONTROLLER)
        store.reconfigure("move", shard_of(key), "g2")
        store.sleep(SETTLE_S)
        store.execute(self.append(key), router="r2")
        # Old messages must not bring back a configuration, which the controller could correct at once.
        store.cut("g1", CONTROLLER)
        store.network.redeliver(earlier)
        store.sleep(BRIEF_WAIT_S)
        call = store.start(["read", key], routers=["r1"])
        store.run_until(lambda: call.is_done, 0.5)
        store.heal()
        store.verify()
