"""The check of exercise 07.2: three nodes keep copies of a value, and clients cannot tell them from one.

The algorithm that comes through: H. Attiya, A. Bar-Noy and D. Dolev, *Sharing Memory Robustly in Message-Passing
Systems*, Journal of the ACM 42, 1995.
"""

from __future__ import annotations

import functools
import itertools
from typing import Any

from labsupport.checkers.linearizability import linearizable
from labsupport.checks.run import situation
from labsupport.checks.trial import Trial
from labsupport.node.faults import Crash, Link, Partition, Planned, Skew
from labsupport.node.history import Ending
from labsupport.node.runner import SECOND
from labsupport.workloads import Step

ALL = ("n1", "n2", "n3")


def at(time_s: float, node: str, value: Any = None, key: str = "x") -> tuple[float, str, Step]:
    """A client writes a value, or reads if there is none."""
    return (time_s, node, Step("read", key) if value is None else Step("write", key, value))


class Registers(Trial):
    """First single mistakes, each in a run made for it; then whatever goes wrong."""

    passed = "no client could tell the three copies from one, through partitions, crashes and clocks that differ"

    @situation("values of two keys are written, and read everywhere")
    def calm(self) -> None:
        """Nobody may answer with what he has just read, nor bring an old value back when he reads during a write."""
        steps = [at(1.0, "n1", 7), at(2.0, "n2", 8, key="y"), *(at(3.0, name) for name in ALL)]
        steps += [at(4.0, "n1"), at(4.0, "n3"), at(4.03, "n2", 9), at(4.1, "n1"), at(4.1, "n3")]
        self.agree("", [*steps, at(5.0, "n1", 10), at(5.0, "n3"), *(at(6.0, name) for name in ALL)])

    @situation("one node is dead")
    def one_is_dead(self) -> None:
        steps = [at(2.0, "n1", 7), at(4.0, "n2"), at(6.0, "n2", 8), at(8.0, "n1")]
        self.agree("", steps, Crash("n3", 1.0, 30.0), silent="waits_for_all")
        self.agree("", steps, Crash("n3", 1.0, 30.0), Partition([["n1"]], 1.9, 0.15), patience_s=1.1)  # n1 asks twice

    @situation("a node is alone, and is asked")
    def alone(self) -> None:
        steps = [at(1.0, "n1", 7), at(2.0, "n1", 8), at(4.0, "n3")]
        self.agree("reads_one_copy", steps, Partition([["n3"]], 1.5, 6.0), silent=None)

    @situation("a node has missed a write")
    def missed(self) -> None:
        plan: list[Planned] = [Partition([["n3"]], 1.5, 2.0), Crash("n1", 3.2, 30.0)]
        for _ in range(15):  # it matters whose answer comes first
            steps = [at(1.0, "n1", 7), at(2.0, "n1", 8), at(4.0, "n3"), at(5.0, "n2")]
            self.agree("takes_any_answer", steps, *plan)

    @situation("a node is cut off when it has answered a write")
    def cut_off(self) -> None:
        for later_ms in range(40):
            cut = Partition([["n1"]], 2.0 + later_ms / 1000, 6.0)
            steps = [at(1.0, "n1", 7), at(2.0, "n1", 8), at(3.5, "n2"), at(4.5, "n3")]
            self.agree("writes_one_copy", steps, cut, silent=None)

    @situation("a node that has missed many writes takes one")
    def behind(self) -> None:
        """And one before, which it cannot bring to anybody; that must not keep it from the next."""
        steps = [*(at(1.0 + 0.1 * turn, "n1", turn) for turn in range(1, 8)), at(1.5, "n3", 50)]
        steps += [at(6.0, "n3", 60), at(7.0, "n1"), at(8.0, "n2")]
        cut = Partition([["n3"]], 1.0, 4.0)
        self.agree("counts_alone", steps, cut, silent=None)
        answered = [one.ending is Ending.OK for one in self.world.trace.history() if one.called > 5.5 * SECOND]
        self.must(all(answered), "", "n3 was alone, and has not answered since", "an answer within a second")

    @situation("an old copy comes late")
    def late(self) -> None:
        """What n1 has told n2 of the first write comes once more after the second one, of which n1 does not know."""
        cuts = [Partition([["n1"]], 1.1, 0.5), Partition([["n3"]], 1.6, 5.0)]
        steps = [at(1.0, "n1", 7), at(1.2, "n3", 8), at(2.0, "n2"), at(3.1, "n1")]
        again = Link(duplicate=1.0, straggle=0.8, straggle_ms=700.0)
        for _ in range(3):
            self.agree("", steps, *cuts, silent=None, links={("n1", "n2"): again})

    @situation("two keys are written at the same moment")
    def two_keys(self) -> None:
        for _ in range(12):
            reads = [at(2.0 + late, name, key=key) for late in (0, 0.2) for name in ALL for key in "xy"]
            self.agree("", [at(1.0, "n1", 7), at(1.0, "n3", 8, key="y"), *reads])

    @situation("clocks are a minute apart")
    def clocks(self) -> None:
        steps = [at(1.0, "n1", 7), at(2.0, "n2", 8), at(3.0, "n3"), at(4.0, "n3", 9), at(5.0, "n1")]
        self.agree("clock_for_a_version", steps, Skew("n1", 60.0), Skew("n3", -60.0))

    @situation("all nodes die, and start again")
    def all_die(self) -> None:
        steps = [at(1.0, "n1", 7), at(1.5, "n1", 8, key="y"), *(at(4.0, name) for name in ALL)]
        self.agree("forgets_at_restart", steps, *(Crash(name, 2.0, 0.5) for name in ALL))

    @situation("three write at the same moment, two of them through one node")
    def three_write(self) -> None:
        for _ in range(12):  # one of them a text: values of any kind have no order
            steps = [at(1.0, "n1", 7), at(2.0, "n1", 10), at(2.0, "n3", 20), at(2.0, "n3", "thirty")]
            self.agree("equal_versions", [*steps, *(at(3.0 + 0.2 * late, name) for late in range(3) for name in ALL)])

    @situation("a write is torn apart")
    def torn(self) -> None:
        """The new value gets to its writer only, which dies, comes back, shows it to a reader, and is cut off.

        What n1 says to the others takes long, so that each cut falls in the middle of one of its steps.
        """
        slow = dict.fromkeys([("n1", "n2"), ("n1", "n3")], Link(delay_ms=60.0, distribution="constant"))
        for torn_s, cut_s in itertools.product([2.1, 2.17], [3.23, 3.3, 3.37]):
            plan: list[Planned] = [Partition([["n1"]], torn_s, 0.3), Crash("n1", torn_s + 0.1, 0.1)]
            plan += [Partition([["n3"]], 3.0, cut_s - 3.0), Partition([["n1"]], cut_s, 3.0)]
            steps = [at(1.0, "n1", 7), at(2.0, "n1", 8), at(3.2, "n1"), at(4.5, "n2"), at(5.5, "n3")]
            self.agree("no_write_back", steps, *plan, silent=None, links=slow)

    @situation("a node dies while it saves, and each is cut off in turn")
    def dies_saving(self) -> None:
        """Who knows of one write is away when the other one is made, or when both are read."""
        cuts = [Partition([[name]], 0.4 * turn, 0.4) for turn, name in enumerate(("n3", "n2", "n1"))]
        steps = [at(0.1, "n1", 8), at(0.5, "n1", 9), *(at(0.9 + 0.03 * turn, ALL[1 + turn % 2]) for turn in range(8))]
        ask = functools.partial(self.ask, "lin-kv", 3, steps, *cuts, silent=None, patience_s=0.3, seed=self.seed)
        for _ in self.whenever_it_dies(ask):
            self.must_satisfy(linearizable(self.world.trace.history()), "")

    @situation("whatever goes wrong")
    def storm_of_faults(self) -> None:
        for _ in range(2):
            draw = self.random
            steps = [at(0.02 * turn, draw.choice(ALL), draw.choice([None, turn])) for turn in range(1, 150)]
            plan: list[Planned] = [Partition([[draw.choice(ALL)]], turn + draw.random() / 2, 0.5) for turn in range(3)]
            plan += [Crash(draw.choice(ALL), turn + 0.9, 0.2) for turn in range(3)]
            self.agree("", steps, *plan, silent=None, link=Link(delay_ms=5.0, loss=0.05, duplicate=0.05))

    def agree(self, misconception: str, steps: list[tuple[float, str, Step]], *plan: Planned, **more: Any) -> None:
        """Let clients write and read, and look for an order that explains what they were told."""
        history = self.ask("lin-kv", len(ALL), steps, *plan, **more)
        self.must_satisfy(linearizable(history), misconception)
