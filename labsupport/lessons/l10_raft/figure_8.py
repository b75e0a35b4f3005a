"""Figure 8 of the Raft paper with three nodes: an entry that a majority stores is overwritten."""

from __future__ import annotations

from typing import Any

from labsupport.lessons.l10_raft.messages import WriteKey
from labsupport.lessons.l10_raft.raft import Raft
from labsupport.node.contract import Node
from labsupport.sim.core import Property
from labsupport.sim.exhaustive import SearchLimits, SearchStage
from labsupport.sim.steps import Steps


class Hasty(Raft):
    """An incorrect Raft that commits any entry that a majority stores, even an entry from an earlier term.

    A search that follows `STAGES` finds a run in which a later leader overwrites such an entry.

    >>> from labsupport import explore
    >>> from labsupport.lessons.l10_raft.figure_8 import STAGES, Hasty, SameEntries, Scribe
    >>> result = explore(Hasty, nodes=3, clients={"scribe": Scribe}, properties=[SameEntries], stages=STAGES)
    >>> print(result.finding.sentence)
    at index 1, n1 applied ['write', 'x', 1] from term 1, but n3 applied ['write', 'x', 2] from term 2
    """

    def advance_commit_index(self, ctx: Any) -> None:
        indexes = sorted([self.log.last_index, *self.match_index.values()], reverse=True)
        self.commit_index = max(self.commit_index, indexes[len(indexes) // 2])


class Scribe(Node):
    """A client with one timer for each server. When a timer fires, the client sends a write to that server.

    Each timer fires once, after one second. The writes set the key "x" to 1, 2 and so on, and the client ignores the
    responses.

    >>> from labsupport import World
    >>> from labsupport.lessons.l10_raft.figure_8 import Scribe
    >>> from labsupport.lessons.l10_raft.raft import Raft
    >>> world = World(Raft, clients={"scribe": Scribe})
    >>> world.run(until_s=2)
    >>> sorted(entry.command for entry in world["n1"].log)
    [['write', 'x', 1], ['write', 'x', 2], ['write', 'x', 3]]
    """

    def on_start(self, ctx: Any) -> None:
        self.value = 0
        for peer in ctx.peers:
            ctx.set_timer(peer, 1)

    def on_timer(self, name: str, ctx: Any) -> None:
        self.value += 1
        ctx.send(name, WriteKey("x", self.value))

    def on_write_ok(self, message: Any, sender: str, ctx: Any) -> None:
        pass

    on_error = on_write_ok


class SameEntries(Property):
    """State Machine Safety: no two nodes apply different entries at the same index.

    The property observes the note "applied", which a Raft server records for every entry that it applies.

    >>> from labsupport import Node, World
    >>> from labsupport.lessons.l10_raft.figure_8 import SameEntries
    >>> class Diverging(Node):
    ...     def on_start(self, ctx):
    ...         ctx.note("applied", index=1, term=1, command=f"x={ctx.me}")
    >>> print(World(Diverging, properties=[SameEntries]).run())
    SameEntries: at index 1, n1 applied x=n1 from term 1, but n2 applied x=n2 from term 1
    """

    hears = ("applied",)

    def __init__(self) -> None:
        self.first: dict[int, tuple] = {}

    def heard(self, world: Any, node: str, what: str, facts: dict[str, Any]) -> str:
        entry = f"{facts['command']} from term {facts['term']}"
        first_entry, first_node = self.first.setdefault(facts["index"], (entry, node))
        if entry == first_entry:
            return ""
        return f"at index {facts['index']}, {first_node} applied {first_entry}, but {node} applied {entry}"


def _log(world: Steps, name: str) -> Any:
    node: Any = world[name]
    return [] if node is None else list(node.log)


def _is_leader(world: Steps, name: str) -> Any:
    node: Any = world[name]
    return node is not None and node.role == "leader"


def _old_entry_is_replicated(world: Steps) -> Any:
    """Return whether n1 leads a later term than that of n3's last entry and knows that n2 stores n1's old entry."""
    node: Any = world["n1"]
    return (
        _is_leader(world, "n1")
        and _log(world, "n1")[:1] == _log(world, "n2")
        and node.current_term > _log(world, "n3")[-1].term
        and node.match_index["n2"] > 0
    )


# A deposed leader needs two timers and ten messages to step down, win an election and replicate its entry.
_REELECTION = SearchLimits(states=3_000, depth=14, timers=2, clients=True)

STAGES = (
    SearchStage(
        "n1 is the leader and appends an entry without replicating it",
        lambda world: _is_leader(world, "n1") and _log(world, "n1") and not _log(world, "n2"),
        only=("n1", "n2", "scribe"),
    ),
    SearchStage(
        "n3 wins a later term and appends a different entry without replicating it",
        lambda world: _is_leader(world, "n3") and _log(world, "n3") and not _log(world, "n2"),
        only=("n3", "n2", "scribe"),
    ),
    SearchStage(
        "n1 is re-elected and replicates its old entry to n2",
        _old_entry_is_replicated,
        only=("n1", "n2"),
        limits=_REELECTION,
    ),
    SearchStage(
        "n3 is re-elected",
        None,
        only=("n3", "n2"),
        limits=_REELECTION,
    ),
)
"""The intermediate goals that lead a search to the scenario of Figure 8. Pass them as the `stages` of `explore`."""
