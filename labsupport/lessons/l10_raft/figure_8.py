"""Figure 8 of Raft's paper, with three nodes: an entry is on a majority, and gets lost."""

from __future__ import annotations

from typing import Any

from labsupport.lessons.l10_raft.raft import Raft, WriteKey
from labsupport.node.contract import Node
from labsupport.sim.core import Property
from labsupport.sim.exhaustive import SearchLimits, SearchStage
from labsupport.sim.steps import Steps


class Hasty(Raft):
    """Commits whatever a majority has, in whichever term it was written."""

    def count_copies(self, ctx: Any) -> None:
        lengths = sorted([len(self.log), *self.match.values()])
        self.commit = max(self.commit, lengths[(len(lengths) - 1) // 2])


class Scribe(Node):
    """A client that writes through a node whenever the search wants it to."""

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
    """No two nodes carry out different entries in the same place."""

    hears = ("applied",)

    def __init__(self) -> None:
        self.first: dict[int, tuple] = {}

    def heard(self, world: Any, node: str, what: str, facts: dict[str, Any]) -> str:
        mine = (facts["term"], facts["command"])
        theirs, other = self.first.setdefault(facts["number"], (mine, node))
        return f"entry {facts['number']} is {theirs} for {other} and {mine} for {node}" if theirs != mine else ""


def _log(world: Steps, name: str) -> Any:
    node: Any = world[name]
    return [] if node is None else list(node.log)


def _leads(world: Steps, name: str) -> Any:
    node: Any = world[name]
    return node is not None and node.role == "leader"


def _copied(world: Steps) -> Any:
    """n1 leads a term that is later than n3's last entry, and knows that n2 has its own old one."""
    node: Any = world["n1"]
    return (
        _leads(world, "n1")
        and _log(world, "n1")[:1] == _log(world, "n2")
        and node.term > _log(world, "n3")[-1].term
        and node.match["n2"] > 0
    )


# An old leader hears that it is none any more, is elected, and copies its entry: two timers, ten messages.
_ELECTED = SearchLimits(states=3_000, depth=14, timers=2, clients=True)

STAGES = (
    SearchStage(
        "n1 leads and keeps an entry to itself",
        lambda world: _leads(world, "n1") and _log(world, "n1") and not _log(world, "n2"),
        only=("n1", "n2", "scribe"),
    ),
    SearchStage(
        "n3 leads a later term and keeps another one to itself",
        lambda world: _leads(world, "n3") and _log(world, "n3") and not _log(world, "n2"),
        only=("n3", "n2", "scribe"),
    ),
    SearchStage(
        "n1 leads again and copies its old entry",
        _copied,
        only=("n1", "n2"),
        limits=_ELECTED,
    ),
    SearchStage(
        "n3 leads once more",
        None,
        only=("n3", "n2"),
        limits=_ELECTED,
    ),
)
