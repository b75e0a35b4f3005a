"""The check of exercise 07.1: a hash ring assigns keys to nodes deterministically and evenly, and moves few keys.

Consistent hashing was introduced by D. Karger and others, STOC 1997, https://doi.org/10.1145/258533.258660.
"""

from __future__ import annotations

from collections import Counter
from typing import Any

from labsupport.checks.run import situation
from labsupport.checks.stage import Stage
from labsupport.observe.child import Tell
from labsupport.observe.child.returned import Returned, capture_items

REPLICAS = 5
KEYS = [f"user-{number}" for number in range(1000)]
CLUSTERS = [[f"{name}-{number}" for number in range(1, 6)] for name in ("db", "node", "10.0.0")]
# One of five nodes may be the primary owner of this many keys. With 100 tokens per node, the maximum is about 240.
MAX_KEYS_PER_NODE = 300
# Some of these names are prefixes of others, so "n1" with token 10 and "n11" with token 0 can both become "n110".
SIMILAR_NAMES = [f"n{number}" for number in range(1, 13)]
LOOKUP_TIMEOUT_S = 60.0  # An answer that rebuilds the ring for every key needs several seconds.

OwnersByKey = dict[str, Returned]  # This maps each key to its owners.


def _owners(ring: Any, key: str, count: int) -> Returned:
    owners = capture_items(ring.owners(key, count))
    return Returned(owners.value or [], owners.text)


def run_example(given: Any, tell: Tell, nodes: list[str]) -> Returned:
    """In the child process, look up the primary owner of "lime"."""
    return _owners(given.Ring(nodes), "lime", 1)


def run_ring(given: Any, tell: Tell, nodes: list[str]) -> tuple[OwnersByKey, OwnersByKey]:
    """In the child process, look up the owners of all keys, and then their primary owners in reverse order."""
    given.Ring(["other-ring-1", "other-ring-2"]).owners(KEYS[0], 1)  # Rings must not share state.
    ring = given.Ring(nodes)
    owners_by_key = {key: _owners(ring, key, REPLICAS) for key in KEYS}
    return owners_by_key, {key: _owners(ring, key, 1) for key in reversed(KEYS)}


def run_both_orders(given: Any, tell: Tell, nodes: list[str], keys: list[str]) -> list[OwnersByKey]:
    """In the child process, look up the owners of `keys` with the nodes in the given order and in reverse order."""
    rings = [given.Ring(list(nodes)), given.Ring(nodes[::-1])]
    return [{key: _owners(ring, key, REPLICAS) for key in keys} for ring in rings]


class RingCheck(Stage):
    """Test three clusters of five nodes, each with different node names, and one cluster of twelve nodes."""

    needs_servers = False
    passed = "every process found the same owners, the load was balanced, and keys moved only to the new node"

    def begin(self) -> None:
        # The case `five_distinct_owners` gives both lists one item for each of the CLUSTERS.
        self.owners: list[OwnersByKey] = []
        self.primary_owners: list[OwnersByKey] = []

    def look_up_owners(self, nodes: list[str]) -> tuple[OwnersByKey, OwnersByKey]:
        """Build the learner's ring in a new process, and return each key's five owners and its primary owner."""
        with self.answer.start(run_ring, nodes=nodes) as child:
            return child.result(LOOKUP_TIMEOUT_S, what="your ring to return the owners of all keys")

    @situation("lime has a primary owner", requirement=1)
    def example(self) -> None:
        nodes = ["n1", "n2", "n3"]
        with self.answer.start(run_example, nodes=nodes) as child:
            owners = child.result(LOOKUP_TIMEOUT_S, what="your ring to return the owner of lime")
        self.must(
            len(owners.value) == 1 and owners.value[0] in nodes,
            misconception="",
            sentence=f"owners('lime', 1) returned {owners} on a ring of n1, n2 and n3",
            expected="a list with one of the nodes, such as ['n2']",
            got=owners,
        )

    @situation("each key has five distinct owners", requirement=1)
    def five_distinct_owners(self) -> None:
        lookups = [self.look_up_owners(nodes) for nodes in CLUSTERS]
        self.owners = [all_owners for all_owners, _ in lookups]
        self.primary_owners = [primary_owners for _, primary_owners in lookups]
        for cluster, owners_by_key in zip(CLUSTERS, self.owners, strict=True):
            # If the ring does not wrap around, only the keys near its end have too few owners.
            incomplete_keys = sum(len(owners.value) < REPLICAS for owners in owners_by_key.values())
            for key, owners in owners_by_key.items():
                unknown_nodes = [owner for owner in owners.value if owner not in cluster]
                self.must(
                    not unknown_nodes,
                    misconception="",
                    sentence=f"the owners of {key} include something that is not a node of this ring",
                    expected=cluster,
                    got=owners,
                )
                self.must(
                    len(owners.value) == REPLICAS,
                    misconception={"the_ring_ends": 0 < incomplete_keys < len(KEYS) / 2},
                    sentence=f"your ring returned {owners} when asked for {REPLICAS} owners of {key}",
                    expected=f"a list of {REPLICAS} nodes",
                    got=owners,
                )
                self.must(
                    len(set(owners.value)) == REPLICAS,
                    misconception="same_node_twice",
                    sentence=f"the five owners of {key} include the same node more than once",
                    expected="five distinct nodes",
                    got=owners,
                )

    @situation("the primary owner does not depend on the count", requirement=1)
    def primary_owner_ignores_count(self) -> None:
        for owners_by_key, primary_by_key in zip(self.owners, self.primary_owners, strict=True):
            for key, owners in primary_by_key.items():
                self.must(
                    owners.value == owners_by_key[key].value[:1],
                    misconception="",
                    sentence=(
                        f"the first of five owners of {key} is {owners_by_key[key].value[0]}, but "
                        f"owners({key!r}, 1) returned {owners}"
                    ),
                )

    @situation("another process builds the same ring", requirement=2)
    def same_ring_in_another_process(self) -> None:
        owners_by_key, _ = self.look_up_owners(CLUSTERS[0])
        key = self.first_changed_key(owners_by_key)
        self.must(
            owners_by_key == self.owners[0],
            misconception="hash_of_one_process",
            sentence=f"a ring with the same nodes returned different owners for {key} in another process",
            expected=self.owners[0][key],
            got=owners_by_key[key],
        )

    @situation("the nodes are listed in a different order", requirement=2)
    def nodes_in_reverse_order(self) -> None:
        owners_by_key, _ = self.look_up_owners(CLUSTERS[0][::-1])
        key = self.first_changed_key(owners_by_key)
        self.must(
            owners_by_key == self.owners[0],
            misconception="order_of_the_list",
            sentence=f"the owners of {key} changed when the nodes were listed in reverse order",
            expected=self.owners[0][key],
            got=owners_by_key[key],
        )

    @situation("a sixth node is added", requirement=4)
    def node_added(self) -> None:
        new_node = "db-45"  # This name sorts between the existing names.
        after, _ = self.look_up_owners([*CLUSTERS[0], new_node])
        moved = [key for key, owners in self.owners[0].items() if after[key].value[0] != owners.value[0]]
        self.must(
            len(moved) < len(KEYS) / 2,
            misconception="most_keys_move",
            sentence=f"adding a sixth node changed the primary owner of {len(moved) / len(KEYS):.0%} of the keys",
            expected="about a sixth",
        )
        moved_elsewhere = [key for key in moved if after[key].value[0] != new_node]
        self.must(
            not moved_elsewhere,
            misconception="",
            sentence=(
                f"{len(moved_elsewhere)} keys moved between existing nodes when a node "
                f"was added, for example {moved_elsewhere[:1]}"
            ),
            expected="keys move only to the new node",
        )

    @situation("the keys are balanced across five nodes", requirement=3)
    def balanced_load(self) -> None:
        for owners_by_key in self.owners:
            counts = Counter(owners.value[0] for owners in owners_by_key.values())
            largest, count = counts.most_common(1)[0]
            self.must(
                count <= MAX_KEYS_PER_NODE,
                misconception={"few_points": len(counts) > 2},
                sentence=(
                    f"{largest} is the primary owner of {count} of the {len(KEYS)} keys, "
                    f"but the limit is {MAX_KEYS_PER_NODE}"
                ),
                expected="about 200 keys per node",
                got=dict(counts),
            )

    @situation("twelve nodes with similar names are listed in a different order", requirement=2)
    def similar_names_in_reverse_order(self) -> None:
        keys = KEYS[:200]  # Colliding tokens affect about one key in ten, so a sample is enough.
        with self.answer.start(run_both_orders, nodes=SIMILAR_NAMES, keys=keys) as child:
            forward, backward = child.result(LOOKUP_TIMEOUT_S, what="your ring to return the owners of all keys")
        for key in keys:
            self.must(
                forward[key] == backward[key],
                misconception="order_of_the_list",
                sentence=f"the owners of {key} changed when the nodes n1 to n12 were listed in reverse order",
                expected=forward[key],
                got=backward[key],
            )

    def first_changed_key(self, owners_by_key: OwnersByKey) -> str:
        """Return the first key whose owners differ from those in the first cluster, or any key if none does."""
        return next((key for key in KEYS if owners_by_key[key] != self.owners[0][key]), KEYS[0])

    def facts(self) -> list[str]:
        if not self.owners:
            return []
        return [f"the owners of {key} are {owners}" for key, owners in list(self.owners[0].items())[:5]]
