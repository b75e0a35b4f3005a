"""The check of exercise 07.1: a ring says which nodes keep a key, everywhere the same, and moves few keys.

Consistent hashing: D. Karger and others, STOC 1997, https://doi.org/10.1145/258533.258660.
"""

from __future__ import annotations

from collections import Counter
from typing import Any

from labsupport.checks.child import Tell
from labsupport.checks.run import situation
from labsupport.checks.stage import Stage

COPIES, KEYS = 5, [f"user-{number}" for number in range(1000)]
TEAMS = [[f"{name}-{number}" for number in range(1, 6)] for name in ("db", "node", "10.0.0")]
MOST = 300  # first copies on one of five nodes; with a hundred points for each node it is 240 or so
PATIENCE_S = 60.0  # who builds the ring anew for each key needs some seconds

Kept = dict[str, list[str]]  # the nodes that keep each key


def run_ring(given: Any, tell: Tell, nodes: list[str]) -> tuple[Kept, Kept]:
    """In the child: ask a new ring for all keys, and then, in another order, for the first copies alone."""
    given.Ring(["other-ring-1", "other-ring-2"]).owners(KEYS[0], 1)  # another ring has nothing to do with ours
    ring = given.Ring(nodes)
    kept = {key: list(ring.owners(key, COPIES)) for key in KEYS}
    return kept, {key: list(ring.owners(key, 1)) for key in reversed(KEYS)}


class Rings(Stage):
    """Five nodes, in three clusters that differ by their nodes' names."""

    passed = "everybody finds the same nodes for a key, and a new node takes its share and no more"

    def begin(self) -> None:
        self.kept, self.first = zip(*map(self.asked, TEAMS), strict=True)

    def asked(self, nodes: list[str]) -> tuple[Kept, Kept]:
        with self.answer.start(run_ring, nodes=nodes) as child:
            return child.result(PATIENCE_S, "the ring to answer")

    @situation("all five nodes, for each key")
    def all_five(self) -> None:
        for team, kept in zip(TEAMS, self.kept, strict=True):
            few = sum(len(owners) < COPIES for owners in kept.values())  # those near the end, if the ring has one
            for key, owners in kept.items():
                stray = [owner for owner in owners if owner not in team]
                self.must(not stray, "", f"{key} is kept by {stray[:1]}, which is no node of this ring", team, owners)
                names = {"the_ring_ends": 0 < few < len(KEYS) / 2}
                self.must(len(owners) == COPIES, names, f"{key} has {len(owners)} owners", COPIES, owners)
                what = f"{key} has five copies, and some lie on the same node"
                self.must(len(set(owners)) == COPIES, "same_node_twice", what, "five nodes", owners)

    @situation("asked again, for one copy only")
    def one_only(self) -> None:
        for kept, first in zip(self.kept, self.first, strict=True):
            for key, owners in first.items():
                what = f"the first of five copies of {key} is on {kept[key][0]}, and owners({key!r}, 1) is {owners}"
                self.must(owners == kept[key][:1], "", what, kept[key][:1], owners)

    @situation("another process asks")
    def another_process(self) -> None:
        what = "another process, with the same nodes, looks for {} elsewhere"
        self.must_agree(self.asked(TEAMS[0])[0], "hash_of_one_process", what)

    @situation("the nodes are listed in another order")
    def another_order(self) -> None:
        what = "with the nodes in another order {} is kept elsewhere"
        self.must_agree(self.asked(TEAMS[0][::-1])[0], "order_of_the_list", what)

    @situation("a sixth node comes")
    def sixth(self) -> None:
        new = "db-45"  # not the last one, however they are sorted
        after, _ = self.asked([*TEAMS[0], new])
        moved = [key for key, (owner, *_) in self.kept[0].items() if after[key][0] != owner]
        what = f"a sixth node came, and the first copy of {len(moved) / len(KEYS):.0%} of the keys moved"
        self.must(len(moved) < len(KEYS) / 2, "most_keys_move", what, "about a sixth")
        strays = [key for key in moved if after[key][0] != new]
        what = f"{len(strays)} keys moved from one old node to another, such as {strays[:1]}"
        self.must(not strays, "", what, "what moves goes to the new node")

    @situation("the shares of five nodes")
    def shares(self) -> None:
        for kept in self.kept:
            counts = Counter(owner for owner, *_ in kept.values())
            largest, count = counts.most_common(1)[0]
            what = f"{largest} keeps the first copy of {count} keys of {len(KEYS)}"
            self.must(count <= MOST, {"few_points": len(counts) > 2}, what, "200 or some more", dict(counts))

    def must_agree(self, kept: Kept, misconception: str, what: str) -> None:
        key = next((key for key in KEYS if kept[key] != self.kept[0][key]), KEYS[0])
        self.must(kept == self.kept[0], misconception, what.format(key), self.kept[0][key], kept[key])

    def facts(self) -> list[str]:
        return [f"{key} is kept by {', '.join(owners)}" for key, owners in list(self.kept[0].items())[:5]]
