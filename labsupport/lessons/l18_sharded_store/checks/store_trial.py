"""The base class of the project's checks: it deploys the learner's store, shrinks failing scripts and reports them."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterator, Sequence
from typing import Any, TypeVar

from labsupport.checks.scripted import ScriptedTrial
from labsupport.checks.trial import MAX_EVIDENCE_LINES, SEEDS
from labsupport.lessons.l18_sharded_store.checks import model_scripts, random_scripts
from labsupport.lessons.l18_sharded_store.contract import CONTROLLER, NUM_SHARDS, group_of, shard_of
from labsupport.lessons.l18_sharded_store.deployment import (
    DEADLINE_S,
    LAST_RESPONSE,
    LOADER,
    ROUTERS,
    Deployment,
    key_in,
)
from labsupport.lessons.l18_sharded_store.failures import INCONSISTENT, StoreFailed, Symptom
from labsupport.lessons.l18_sharded_store.groups import SNAPSHOT_THRESHOLD
from labsupport.node.trace import Event
from labsupport.sim import watchdog
from labsupport.sim.delta_debugging import Shrinker
from labsupport.sim.evidence import Last
from labsupport.sim.scripted import BrokenInvariant

Step = TypeVar("Step")

MAX_INTERRUPTION_POINTS = 10  # A protocol is interrupted at each of its first messages, up to this number.
# Shrinking is limited by simulated events instead of time, so that a replay ends with the same script.
SHRINK_EVENTS = 25_000
EVENTS_PER_DEPLOYMENT = 100  # Starting the nodes costs about as much as this many events.
# Waiting for a stuck request is expensive, so shrinking waits only this long. Its result is then run in full.
SHRINK_DEADLINE_S = 2.5
TOUR_STOP = "g3"
TOUR_STEP_S = 1.0  # Most stores take the next step of a migration within this time. A slower one does not fail.
# The milestones share their symptoms, so these are names that lesson.py lists under `known_as`, or else plain words.
REQUIREMENTS: dict[object, str] = {
    **dict.fromkeys(INCONSISTENT, "consistency"),
    Symptom.DUPLICATE: "once",
    Symptom.MALFORMED: "a router responds with a `StoreResponse` that has one result for each operation",
    Symptom.FLOOD: "the nodes do not flood the network",
}


class StoreTrial(ScriptedTrial):
    """A check whose test cases are scripts for a `Deployment`. A case fails by raising `StoreFailed`.

    Attributes:
        store: The most recent deployment.
        owners: The owner of each shard in its first configuration.
    """

    confirms_limits = True
    store: Deployment
    owners: list[str]
    _deadline_s = DEADLINE_S

    def sample_rank(self, seed: int) -> float:
        """Rank all trials after the opening case equally, so that the first is repeated with a process for each node.

        The first case of each milestone uses all roles. A later one may have many deployments with many nodes.
        """
        return max(super().sample_rank(seed), 1.0)

    def play_once(self) -> None:
        with watchdog.watching(self.kinds.values()):
            super().play_once()

    # -------------------------------------------------------------------------------------------- setting up

    def create(self, groups: Sequence[str], replicas: int = 1, seed: int | None = None) -> Deployment:
        """Start the learner's nodes, without any group in the configuration."""
        classes = {name.lower(): kind for name, kind in self.kinds.items()}
        seed = self.random.randrange(SEEDS) if seed is None else seed
        self.store = Deployment(**classes, groups=groups, replicas=replicas, seed=seed)
        self.store.deadline_s = self._deadline_s * self.limit_factor
        self.world = self.store.world
        self.store.world.goals = self.goals
        self._values = itertools.count(1)
        self._used_shards: set[int] = set()
        return self.store

    def deploy(self, *joined: str, spare: Sequence[str] = (), replicas: int = 1, seed: int | None = None) -> Deployment:
        """Start the learner's nodes, and let the groups `joined` join. The groups `spare` run without any shards."""
        store = self.create([*joined, *spare], replicas, seed)
        self.owners = self.owners_in(store.reconfigure("join", list(joined)), joined)
        return store

    @staticmethod
    def owners_in(config: Any, groups: Sequence[str]) -> list[str]:
        """Return the owner of each shard, after checking that the configuration divides the shards among `groups`."""
        owners = config.get("shards") if isinstance(config, dict) else None
        share = NUM_SHARDS // len(groups)
        if not isinstance(owners, list) or len(owners) != NUM_SHARDS or min(map(owners.count, groups)) < share:
            raise StoreFailed(
                Symptom.WRONG_RESULT,
                "your controller did not return a balanced configuration; complete milestone 18.1 first",
                about=LAST_RESPONSE,
                got=config,
                requirement="balance",
            )
        return owners

    def unused_key(self, group: str) -> str:
        """Return a key in a shard of `group` that the case has not used yet."""
        shards = [shard for shard, owner in enumerate(self.owners) if owner == group and shard not in self._used_shards]
        shard = self.random.choice(shards)
        self._used_shards.add(shard)
        return key_in(shard)

    def key_on(self, group: str) -> str:
        """Return an unused key of `group` after reading it through both routers, so that they know its owner."""
        key = self.unused_key(group)
        for router in ROUTERS:
            self.store.execute(["read", key], router=router, client=LOADER)
        return key

    def append(self, key: str) -> list:
        """Return an operation that appends a new value to `key`."""
        return ["append", key, next(self._values)]

    def force_snapshot(self, group: str) -> None:
        """Append to an unused key of `group` until the group must have taken a snapshot."""
        key = self.unused_key(group)
        self.store.network.announce(f"appends to {key} through r2 until {group} has taken a snapshot")
        with self.citing("other shards" if self.store.network.rules else "response", Symptom.STUCK):
            for _ in range(SNAPSHOT_THRESHOLD + 2):
                self.store.execute(["append", key, 0], router="r2", client=LOADER)

    def send_on_tour(self, key: str, *, returns: bool) -> None:
        """Take the shard of `key` through every event that could make the store forget a promise about it.

        The shard moves to g3. Both groups restart from snapshots in the middle of the handoff, and g3 does so again
        after it. With `returns`, the shard then moves back. A case makes its promises before, and probes them after.
        """
        store = self.store
        home = self.owners[shard_of(key)]

        def restart_from_snapshots(*groups: str) -> None:
            for group in groups:
                self.force_snapshot(group)
            store.crash(*groups, for_s=0.0)

        stalled = store.cut(home, TOUR_STOP)
        store.reconfigure("move", shard_of(key), TOUR_STOP)
        store.sleep(TOUR_STEP_S)
        restart_from_snapshots(home, TOUR_STOP)
        store.network.remove_rule(stalled)
        store.sleep(TOUR_STEP_S)
        restart_from_snapshots(TOUR_STOP)
        if returns:
            store.reconfigure("move", shard_of(key), home)
        store.sleep(TOUR_STEP_S)

    def require_repeated_values_kept(self) -> None:
        """Let two clients append the same values twice each, and require all of them in the list."""
        key = self.key_on("g1")
        expected = []
        for value, client in itertools.product((7, "7", 0, ""), ("c1", "c1", "c2", "c2")):
            self.store.execute(["append", key, value], client=client)
            expected.append(value)
        [values] = self.store.execute(["read", key])
        if values != expected:
            sentence = f"{len(expected)} different requests appended to {key}, but a read returned {values}"
            raise StoreFailed(
                Symptom.WRONG_RESULT,
                sentence,
                keys=[key],
                expected=expected,
                got=values,
                about=Last("return"),
                requirement="once",
            )

    def points(self, first: int) -> Iterator[int]:
        """Yield the numbers of the messages at which to interrupt a protocol.

        Every iteration makes the same random choices, so that it repeats the previous run up to the interruption.
        """
        random_state = self.random.getstate()
        for point in range(first, MAX_INTERRUPTION_POINTS + 1):
            self.random.setstate(random_state)
            yield point

    # -------------------------------------------------------------------------------------------- random scripts

    def run_random_script(self, mix: random_scripts.Mix) -> None:
        """Run a random script on three groups. If it fails, report the shortest part of it that fails too."""
        seed = self.random.randrange(SEEDS)

        def run(script: Sequence[random_scripts.Step]) -> None:
            store = self.deploy(*random_scripts.GROUPS, replicas=mix.replicas, seed=seed)
            for group in random_scripts.GROUPS:
                store.execute(["read", key_in(self.owners.index(group))], client=LOADER)
            random_scripts.run(script, store)

        self.run_and_shrink(random_scripts.generate(mix, self.random), run)

    def run_model_script(self, *, max_operations: int, migrates: bool, replicas: int = 1) -> None:
        """Run a random script of consecutive requests. See `model_scripts.ModelRun` for the arguments."""
        seed = self.random.randrange(SEEDS)
        count = self.random.choice([2, 3, 3, 4]) if replicas == 1 else min(max_operations, 2)
        groups = [f"g{number + 1}" for number in range(count)]

        def run(script: Sequence[model_scripts.Step]) -> None:
            store = self.deploy(*groups, replicas=replicas, seed=seed)
            model = model_scripts.ModelRun(store, self.owners, seed, max_operations=max_operations, migrates=migrates)
            model.run(script)

        self.run_and_shrink(model_scripts.generate(self.random, replicas), run)

    def run_and_shrink(self, script: Sequence[Step], run: Callable[[Sequence[Step]], None]) -> None:
        """Call ``run(script)``. If that raises `StoreFailed`, raise the failure of a shrunk script instead."""
        original = self._failure_of(run, script)
        if original is None:
            return
        if not self.explains:
            raise original
        original_store = self.store
        events_left = SHRINK_EVENTS

        def is_same(failure: StoreFailed | None) -> bool:
            kind = (original.symptom, original.misconception)
            return failure is not None and (failure.symptom, failure.misconception) == kind

        def reproduce(candidate: list[Step]) -> list[Step] | None:
            nonlocal events_left
            failure = self._failure_of(run, candidate)
            events_left -= self.world.events + EVENTS_PER_DEPLOYMENT
            return candidate if is_same(failure) else None

        self._deadline_s = SHRINK_DEADLINE_S
        shrinker = Shrinker(script, reproduce, may_continue=lambda: events_left > 0)
        shrinker.minimize(len(script) // 2)
        shortest = shrinker.steps
        self._deadline_s = DEADLINE_S
        shrunk = self._failure_of(run, shortest)
        if shrunk is not None:
            self.store.network.announce(f"shrank this test from {len(script)} steps to {len(shortest)}")
            raise shrunk
        self.store = original_store
        self.world = original_store.world
        raise original

    @staticmethod
    def _failure_of(run: Callable[[Sequence[Step]], None], script: Sequence[Step]) -> StoreFailed | None:
        try:
            run(script)
        except StoreFailed as failure:
            return failure
        return None

    # -------------------------------------------------------------------------------------------- verdicts

    def complete_failure(self, broken: BrokenInvariant) -> None:
        """Add the requirement that the symptom breaks. A request that is stuck during a fault cites its case's."""
        is_healthy = not self.store.network.rules and all(host.up for host in self.world.hosts.values())
        if broken.kind is Symptom.STUCK and is_healthy and "Router" in self.kinds:
            broken.requirement = broken.requirement or "response"
        broken.requirement = broken.requirement or REQUIREMENTS.get(broken.kind, "")

    def select_evidence(self, broken: BrokenInvariant) -> Callable[[Event], bool]:
        """Select the faults, the configuration changes and the requests that use the failure's keys.

        The messages between groups and routers are included if there is room for them.
        """
        keys = broken.keys if isinstance(broken, StoreFailed) else ()
        trace = self.world.trace
        outline = set()
        requests = set()
        for index, (_, kind, node, detail) in enumerate(trace.records):
            if kind == "call" and (not keys or any(key in keys for _, key, _ in detail[-1])):
                requests.add((node, detail[0]))
            is_request = kind in ("call", "return") and (node, detail[0]) in requests
            if (
                is_request
                or kind in ("crash", "restart")
                or (kind == "note" and (not node or self.world.hosts[node].client))
            ):
                outline.add(index)
        first_call = min((index for index in outline if trace.records[index][1] == "call"), default=len(trace))
        messages = {event.index for event in trace[first_call:] if self._is_between_sites(event)}
        shown = outline | messages if len(outline) + len(messages) <= MAX_EVIDENCE_LINES else outline
        return lambda event: event.index in shown

    def _is_between_sites(self, event: Event) -> bool:
        """Return whether the event is the arrival or loss of a message between two groups or a router and a group."""
        if event.kind not in ("deliver", "lose") or any(
            self.world.hosts[end].client for end in (event.node, event.peer)
        ):
            return False
        sites = {group_of(event.node), group_of(event.peer)}
        return len(sites) == 2 and CONTROLLER not in sites
