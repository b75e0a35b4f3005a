"""Exercise 05.3, a replicated log: clients send to n1 and poll from it; when n1 is dead, they do so at n2.

A yes is a promise to whoever asks later. So each situation compares what was promised with what is told in the end.

Source: the workload kafka of Maelstrom, https://github.com/jepsen-io/maelstrom, doc/workloads.md.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from labsupport.checkers.kafka import partitioned_log
from labsupport.checks.run import situation
from labsupport.checks.trial import Trial
from labsupport.node.faults import Crash, Link, Partition, Planned
from labsupport.node.history import Ending, History, Operation
from labsupport.node.runner import SECOND
from labsupport.workloads import Step
from labsupport.workloads.kafka import BEGINNING

KEYS = ["orders", "payments"]
LOOK_S, DIES_S, AFTER_S, READ_S = 5.0, 6.0, 6.3, 7.0
DIES = Crash("n1", DIES_S, None)


class ReplicatedLog(Trial):
    """Each situation names what it proves when a promise is broken."""

    passed = "each offset stood for one message, and what was acknowledged outlived the node that had taken it"
    runs = 2

    @situation("messages are sent, and polled")
    def calm(self) -> None:
        self.logs([1.0, 1.1, 1.2, 2.0, AFTER_S], missing="poll_skips")
        one, other = self.ask("kafka", 2, [(at_s, "n1", Step("send", "orders", 7)) for at_s in (1.0, 2.0)])
        self.must(one.result != other.result, "", f"two messages that are alike were given one offset, {one.result}")

    @situation("an old commit comes after a newer one")
    def commits(self) -> None:
        self.commit("n1", [0], "")
        self.commit("n1", [2, 5], "")
        self.commit("n1", [2, 5, 3], "commit_moves_back")

    @situation("n1 dies and starts again, and more is sent")
    def restarted(self) -> None:
        self.logs([1.0, 1.1, 3.0, 3.1], Crash("n1", 2.0, 0.5), missing="forgets_at_restart", twice="offset_reused")
        self.commit("n1", [2, 5], "forgets_at_restart", Crash("n1", 4.0, 0.5))

    @situation("n1 dies for good")
    def dead(self) -> None:
        """Nothing else went wrong, so the copy had all the time that it needed."""
        self.logs([1.0, 1.1, 1.2], DIES, missing="acks_before_the_copy")
        self.logs([1.0, 1.1, 1.2, AFTER_S], DIES, twice="offset_reused")
        again = Crash("n2", 6.8, 0.1)  # with what it has taken alone
        self.logs([AFTER_S], DIES, again, missing="forgets_at_restart", silent=None, sure_s=READ_S)
        self.commit("n2", [2, 5], "acks_before_the_copy", DIES)
        self.commit("n2", [2, 5, 3], "commit_moves_back", DIES)

    @situation("n2 dies for a moment, and then n1 for good")
    def copy_dies(self) -> None:
        dies = Crash("n2", 3.0, 0.5)
        self.logs([1.0, 1.1], dies, DIES, missing="forgets_at_restart")
        self.logs([1.0, 1.1, AFTER_S], dies, DIES, twice="offset_reused")
        self.commit("n2", [2, 5], "forgets_at_restart", dies, DIES)

    @situation("n2 cannot be reached, n1 starts again, and then it dies")
    def parted(self) -> None:
        cut, back = Partition([["n1"]], 2.0, None), Crash("n1", 4.8, 0.1)
        patient: dict[str, Any] = {"silent": None, "patience_s": 2.5, "sure_s": READ_S}
        self.logs([1.0, 2.1, 5.7], cut, DIES, missing="acks_before_the_copy", **patient)  # three tries later, too
        self.logs([1.0, 3.0, 4.5, AFTER_S], cut, back, DIES, silent=None, look=True)

    @situation("one message between the nodes is lost, later ones arrive, and n1 dies")
    def gap(self) -> None:
        """The first may never be acknowledged; those behind it have to be."""
        lost = Partition([["n1"]], 1.9, 0.2)
        self.logs([1.0, 2.0, 3.5, 4.5, AFTER_S], lost, DIES, missing="gap_ends_the_log", silent=None, sure_s=3.0)
        self.commit("n2", [2, 5], "acks_before_the_copy", lost, DIES, silent=None)
        lost = Partition([["n1"]], 4.85, 1.09)  # n2 lacks what came at 4.9, and has what came after it
        self.logs([1.0, 4.9, 5.95, AFTER_S], lost, DIES, twice="offset_reused", silent=None)

    @situation("answers between the nodes are lost, n1 starts again, and then it dies")
    def unanswered(self) -> None:
        """n2 has what n1 knows nothing of."""
        lost = Partition([["n2"]], 1.9, 1.0, one_way=True)
        self.logs([1.0, 2.0, 3.5, AFTER_S], lost, Crash("n1", 2.5, 0.1), DIES, silent=None, sure_s=3.0)

    @situation("n1 dies, and what it has sent arrives later")
    def late(self) -> None:
        slow = {("n1", "n2"): Link(straggle=0.9, straggle_ms=600.0)}  # by then n2 has given these offsets to others
        self.logs([1.0, 5.9, AFTER_S], DIES, silent=None, links=slow)

    @situation("a node dies while it writes a message down, and later n1 for good")
    def writing(self) -> None:
        steps = [(1.0, "n1", Step("send", "orders", 7)), (READ_S, "n2", Step("assign", BEGINNING, KEYS))]
        steps.append((READ_S + 0.1, "n2", Step("poll", BEGINNING)))
        for self.dies_at in range(12):  # before, at and after each of their first saves
            self.must_fit(self.ask("kafka", 2, steps, DIES, silent=None), "", READ_S * SECOND)

    @situation("somebody reads on while messages between the nodes are lost")
    def read_on(self) -> None:
        """Whoever is shown a later message never asks for an earlier one."""
        times, values = [1.0 + turn / 10 for turn in range(20)], iter(self.random.sample(range(1000), 40))
        sends = [(at_s, "n1", Step("send", "orders", next(values))) for at_s in times for _ in range(2)]
        reads = [(times[0], "n1", Step("assign", BEGINNING, KEYS)), *((at_s, "n1", Step("poll")) for at_s in times[1:])]
        history = self.ask("kafka", 2, [*sends, *reads], silent=None, link=Link(loss=0.4))
        self.must_fit(history, "")

    # -------------------------------------------------------------------------------------------- what can be wrong

    def logs(
        self,
        times: Sequence[float],
        *plan: Planned,
        missing: str = "",
        twice: str = "",
        sure_s: float = DIES_S,
        look: bool = False,
        **more: Any,
    ) -> None:
        """Send messages, and poll all from the beginning.

        Args:
            times: when messages are sent: to n1, and to n2 when n1 is dead for good; who is left is polled.
            plan, more: as in `Trial.ask`.
            missing, twice: what it proves that an acknowledged message is not there, or that two have one offset.
            sure_s: what is sent from then on has to be acknowledged in any case.
            look: somebody polls from n1, too, before it dies.
        """
        reader = "n2" if DIES in plan else "n1"
        whom = [(at_s, "n1" if at_s < DIES_S else reader) for at_s in times]
        values = iter(self.random.sample(range(100_000, 1_000_000), 3 * len(whom)))
        sends = [(*when, Step("send", key, next(values))) for when in whom for key in (*KEYS, KEYS[0])]  # two for a log
        reads = [(READ_S, reader, Step("assign", BEGINNING, [*KEYS, "returns"]))]
        reads += [(READ_S + turn / 10, reader, Step("poll", BEGINNING)) for turn in range(1, 6)]
        if look:
            reads += [(LOOK_S, "n1", Step("assign", BEGINNING, KEYS)), (LOOK_S + 0.1, "n1", Step("poll", BEGINNING))]
        history = self.ask("kafka", 2, [*sends, *reads], *plan, **more)
        for one in history:
            late = one.called >= sure_s * SECOND
            what = f"{self.asked[one.client]} did not answer {one.text.split(' ->')[0]}"
            names = {missing: sure_s < READ_S}  # who answers no reader need not have lost anything
            self.must(one.ending is Ending.OK or not late, names, what, show=self.during(one))
        given: dict[tuple[str, int], Operation] = {}
        for one in [one for one in history if one.kind == "send" and one.ending is Ending.OK]:
            first = given.setdefault((one.key, one.result), one)
            what = f"two messages of {one.key} were given the offset {one.result}"
            self.must(first is one, twice, what, "one message for each offset", show=self.during(first, one))
        self.must_fit(history, missing, READ_S * SECOND)

    def must_fit(self, history: History, misconception: str, final_from: float | None = None) -> None:
        """What was polled has to be what was sent, where it was sent; where nothing was polled, nothing is wrong."""
        if found := partitioned_log(history, final_from).anomalies:
            first = min(found, key=lambda one: one.name != "nonmonotonic poll")  # what comes late seems left out
            name = misconception if first.name in ("lost write", "unseen", "poll skip") else ""
            told, node = self.during(*first.operations), self.asked[first.operations[-1].client]
            came = ("deliver", node, first.key) if first.name == "nonmonotonic poll" else ()  # in which order they did
            self.must(
                False,
                name,
                first.summary,
                show=lambda event: told(event) or (event.kind, event.node, event.fields.get("key")) == came,
            )

    def commit(self, reader: str, offsets: Sequence[int], name: str, *plan: Planned, **more: Any) -> None:
        """Commit offsets at n1, and ask later for what is committed: the greatest of each key that was answered."""
        given = [{"orders": offset, "payments": 10 * turn} for turn, offset in enumerate(offsets, 1)]
        commits = [(1.0 + turn, "n1", Step("commit", value=each)) for turn, each in enumerate(given)]
        commits.append((AFTER_S, reader, Step("commit", value={"returns": 1})))  # who is left takes some, too
        asked = (READ_S, reader, Step("committed", value=KEYS))  # and before there is a commit
        _, *told, other, last = self.ask("kafka", 2, [(0.5, "n1", asked[2]), *commits, asked], *plan, **more)
        sure = sum(one.ending is Ending.OK for one in told)  # the rest may be committed, or not
        wanted = [{key: max(each[key] for each in given[:end]) for key in KEYS} for end in range(sure, len(given) + 1)]
        what = f"{', then '.join(map(str, given))} were committed, then an offset of 'returns'"
        right = dict.fromkeys(KEYS, 0) | (last.result or {}) in wanted  # without an offset a reader begins at 0, too
        self.must(right, name, what, wanted[0], last.result, show=self.during(told[-1], other, last))
