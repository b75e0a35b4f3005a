"""Record the failing Raft runs that a visitor can explore on the landing page."""

from __future__ import annotations

import inspect
from collections.abc import Sequence
from types import CodeType
from typing import Any, NamedTuple

from labsupport.errors import LabBug
from labsupport.lessons.l10_raft.figure_8 import Hasty, SameEntries, Scribe
from labsupport.lessons.l10_raft.raft import Raft, Server
from labsupport.sim.evidence import About, LogIndex, locate
from labsupport.sim.stepping import Repeatable
from labsupport.sim.steps import RunStep, Steps
from labsupport.view.run import recorder
from labsupport.view.run.viewer import RunViewer


class CommitsAlone(Raft):
    """An incorrect Raft whose leader does not wait for a majority."""

    def propose(self, command: list, ctx: Any) -> int:
        index = super().propose(command, ctx)
        self.commit_index = index
        self.apply_committed_entries(ctx)
        return index


class VotesForAnyLog(Raft):
    """An incorrect Raft without the election restriction."""

    def is_up_to_date(self, request: Any) -> bool:
        return True


class Round(NamedTuple):
    """A node's timer fires, and the resulting messages arrive only among the client and the `connected` servers."""

    node: str
    timer: str
    connected: str


class Bug(NamedTuple):
    """A mistake, with its label and explanation for the page, and the script that exposes it."""

    label: str
    explanation: str
    kind: type[Raft]
    script: Sequence[Round]


FIGURE_8 = (
    Round("n1", "election", "n1 n2 n3"),
    Round("client", "n1", "n1"),
    Round("n3", "election", "n2 n3"),
    Round("client", "n3", "n3"),
    Round("n1", "heartbeat", "n1 n2"),
    Round("n1", "election", "n1 n2"),
    Round("n3", "heartbeat", "n2 n3"),
    Round("n3", "election", "n2 n3"),
)
FAILOVER = (Round("n3", "election", "n2 n3"), Round("client", "n3", "n2 n3"))
BUGS = (
    Bug(
        "Commit an entry of an earlier term",
        "The leader commits any entry that a majority stores. As in Figure 8 of the Raft paper, a later leader "
        "overwrites it. Click the commit_index of n1 to see the line that committed it.",
        Hasty,
        FIGURE_8,
    ),
    Bug(
        "Commit without a majority",
        "The leader commits an entry that no follower has, so the next leader never learns of it. Click the "
        "commit_index of n1 to see the line that committed it.",
        CommitsAlone,
        (*FIGURE_8[:2], *FAILOVER),
    ),
    Bug(
        "Vote for a stale candidate",
        "A server votes without comparing logs, so a candidate that lacks a committed entry wins. Click the voted_for "
        "of n2 to see the vote.",
        VotesForAnyLog,
        (FIGURE_8[0], Round("client", "n1", "n1 n2"), *FAILOVER),
    ),
)


def play(kind: type[Raft], script: Sequence[Round]) -> Steps:
    """Run a script on three servers until it ends or breaks State Machine Safety."""
    world = Steps(kind, 3, {"client": Scribe}, 0, [SameEntries])
    with world.watching():
        for node, timer, connected in script:
            world.take([RunStep("timer", node, timer)])
            while world.pending and world.violation is None:
                number, sender, receiver, message, parts, *_ = next(iter(world.pending.values()))
                fate = "deliver" if {sender, receiver} <= {"client", *connected.split()} else "lose"
                world.do(RunStep(fate, receiver, (sender, message.wire_type, parts), number=number))
    return world


def view(bug: Bug) -> RunViewer:
    """Return the viewer of a bug's failing run."""
    simulation = Repeatable(lambda: play(bug.kind, bug.script))
    if simulation.world.violation is None:
        raise LabBug(f"The landing page's run of {bug.kind.__name__} does not fail.")
    applied = simulation.world.trace.of_kind("note")[-1]
    about: About = [applied, simulation.world.trace.nodes, LogIndex(applied.fields["index"])]
    simulation.world.violation.evidence = locate(about, simulation.world.trace, applied.at_s)
    # The other base classes are the answers to lesson 10, so their source stays off the page.
    members = [member for kind in (bug.kind, Server) for member in vars(kind).values()]
    shown = {inspect.unwrap(member).__code__ for member in members if inspect.isfunction(member)}

    def is_shown(code: CodeType) -> bool:
        return code in shown

    return RunViewer(recorder.record(simulation, is_shown=is_shown))
