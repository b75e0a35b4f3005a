"""Exercise 01.3, a broadcast: clients hand values to the learner's nodes, and every value has to reach every node.

Each value is a number of six digits that stands nowhere else, so that any message that carries one shows it, whatever
the learner's messages look like.

Source: the workload broadcast of Maelstrom, https://github.com/jepsen-io/maelstrom, doc/workloads.md.
"""

from __future__ import annotations

import itertools
from collections import Counter
from collections.abc import Sequence
from functools import partial
from typing import Any

from labsupport.checks.run import situation
from labsupport.checks.trial import Trial, mentions, names_of
from labsupport.node.faults import Crash, Link, Partition, Planned
from labsupport.node.history import Ending
from labsupport.node.messages import text
from labsupport.node.trace import Event
from labsupport.workloads import Step

WITHIN_S = 1.0  # a calm network: from the client's request until every node has the value
HEALED_S = 3.0  # from the end of a partition, or of a node's death, until every node has the value
BUDGET = 60  # messages between nine nodes for one value; telling every neighbour and being acknowledged takes 48
SQUARE = names_of(9)  # n5 is in its middle
ALL_DIE = [Crash(name, 5.0, 0.3) for name in SQUARE]


class Broadcasts(Trial):
    """Each situation names what it proves when a value is missing in the end."""

    passed = "every value reached every node, through loss, partition and crashes, and then the nodes fell silent"
    link = Link(delay_ms=10.0)
    storm = "no_dedupe"

    @situation("two nodes, and nothing goes wrong")
    def two(self) -> None:
        self.spread([(1.0, "n1")], 10.0, nodes=2)

    @situation("nine nodes in a square, and nothing goes wrong")
    def square(self) -> None:
        self.spread([(1.0, "n1"), (2.0, "n8")], 9.0, missing="tells_only_its_neighbours")
        for name in ("n1", *self.random.sample(SQUARE, 2)):  # from a corner it is farthest
            self.spread([(1.0, name)], 1.0 + WITHIN_S, missing="waits_for_the_next_round")
            self.judge_budget()

    @situation("a message gets lost, and so does one of two")
    def lost(self) -> None:
        self.spread([(1.0, "n1")], 30.0, Partition([["n1"]], 0.9, 0.2), nodes=2, missing="sends_once")
        told = [(1.0, "n1"), (1.05, "n1")]
        self.spread(told, 30.0, Partition([["n1"]], 0.9, 0.13), nodes=2, missing="one_answer_for_all")
        slow, second = Link(delay_ms=100.0, distribution="constant"), Partition([["n1"]], 1.13, 0.05)
        self.spread(told, 30.0, second, nodes=2, link=slow, missing="one_answer_for_all")

    @situation("forty values, one after the other")
    def forty(self) -> None:
        told = [(1.0 + 0.4 * turn, self.random.choice(SQUARE[:5])) for turn in range(40)]
        cut = Partition([["n1"]], 1.3, 0.3)
        self.judge_waits(self.spread(told, 20.0, cut, nodes=5, topology="line"))
        first, last = (
            sum(len(text(event.fields)) for event in self.sent if since_s <= event.at_s < since_s + 4.0)
            for since_s in (1.0, 13.0)
        )
        sentence = f"the first ten values took {first:,} bytes between the nodes, the last ten of forty {last:,}"
        self.must(last < 2 * first, "whole_set_on_each_change", sentence, "each as much as any other", show=among_nodes)

    @situation("messages come twice, late, and in any order, also those of clients")
    def copies(self) -> None:
        told = [(1.0 + turn / 4, self.random.choice(SQUARE)) for turn in range(8)]
        link = Link(delay_ms=10.0, loss=0.2, duplicate=0.5, straggle=0.2)
        self.spread(told, 20.0, silent="answers_only_when_all_have_it", link=link, until_s=10.0)
        late = Link(duplicate=1.0, straggle=0.5, straggle_ms=3000.0)
        self.spread(told, 20.0, missing="starts_anew_when_told_again", silent=None, client_link=late, until_s=10.0)

    @situation("the square is cut in two for eight seconds")
    def parted(self) -> None:
        side = self.random.choice([["n1", "n4", "n7"], ["n1", "n2", "n3"], ["n9", "n6", "n8", "n5"], ["n1"]])
        rest = [name for name in SQUARE if name not in side]
        told = [(3.0 + turn / 2, self.random.choice(part)) for turn in range(2) for part in (side, rest)]
        missing, silent = "gives_up_after_a_few_tries", "answers_only_when_all_have_it"
        self.judge_waits(self.spread(told, 40.0, Partition([side], 2.0, 8.0), missing=missing, silent=silent))

    def judge_waits(self, values: Sequence[int]) -> None:
        """What was lost is sent again soon; to ask “are you there?” first is a try as well."""
        last: dict[tuple[str, str, int], float] = {}
        for event in self.sent:
            told, at_s = [value for value in values if mentions(event, value)], event.at_s
            for value in told or values:
                way = (event.node, event.peer, value)
                before_s = last.get(way, at_s if told else -HEALED_S)
                sentence = f"{event.node} sent {value} to {event.peer} at {before_s:.1f} s, and then at {at_s:.1f} s"
                if at_s - before_s < HEALED_S:
                    last[way] = at_s
                else:
                    wanted, show = f"a try within {HEALED_S:g} s", partial(among_nodes, nodes=way[:2], value=value)
                    self.must(not told, "waits_too_long", sentence, wanted, show=show)

    @situation("all nodes die and start again, and then a value comes")
    def told_after_a_restart(self) -> None:
        told, twice = [(1.0, "n1"), (7.0, self.random.choice(SQUARE))], "seen_mark_lost_at_restart"
        self.spread(told, 12.0, *ALL_DIE, missing="forgets_its_neighbours", twice=twice)
        cut = Partition([["n1"]], 6.9, 0.3)
        self.spread([(7.0, "n1")], 12.0, *ALL_DIE, cut, missing="timer_not_set_after_restart")

    @situation("a node that is cut off takes a value, dies and starts again")
    def debt(self) -> None:
        alone, dies = Partition([["n5"]], 2.0, 4.0), Crash("n5", 4.0, 0.3)
        told = [(1.0, "n1"), (3.0, "n5")]  # what n5 has then is new to the others in part
        self.spread(told, 6.0 + HEALED_S, alone, dies, missing="forgets_what_it_owes", twice="")

    @situation("all nodes die and start again, and copies of old messages come late")
    def restarted(self) -> None:
        late = Link(delay_ms=10.0, duplicate=1.0, straggle=0.3, straggle_ms=4000.0)
        told = [(1.0 + turn / 2, self.random.choice(SQUARE)) for turn in range(6)]
        missing, twice = "forgets_at_restart", "seen_mark_lost_at_restart"
        one = Crash(self.random.choice(SQUARE), 12.0, 0.3)  # when its neighbours have heard that it has all
        self.spread(told, 16.0, *ALL_DIE, one, link=late, until_s=10.0, missing=missing, twice=twice)

    @situation("nodes die while they save")
    def at_a_save(self) -> None:
        more: dict[str, Any] = {"missing": None, "silent": None}
        for _ in self.whenever_it_dies(partial(self.spread, [(1.0, "n1")], 6.0, nodes=2, until_s=4.0, **more)):
            pass  # `spread` has judged it
        told = [(1.0 + 0.06 * turn, self.random.choice(SQUARE[:5])) for turn in range(80)]  # by clients that ask twice
        more |= {"crash_at_save": 0.25, "down_ms": (5.0, 40.0), "until_s": 7.0}
        self.spread(told, 11.0, nodes=5, topology="line", client_link=Link(delay_ms=100.0, duplicate=1.0), **more)

    # -------------------------------------------------------------------------------------------- what can be wrong

    def spread(
        self,
        told: Sequence[tuple[float, str]],
        read_s: float,
        *plan: Planned,
        nodes: int = len(SQUARE),
        missing: str | None = "",
        twice: str = "no_dedupe",
        **more: Any,
    ) -> list[int]:
        """Hand values to nodes at some times, and read from all nodes later.

        Args:
            told, read_s: when which node is given a value, and when all are read.
            plan, nodes, more: as in `Trial.ask`.
            missing, twice: the misconceptions that this proves; None for what `cut_short` finds out.
        """
        values = self.random.sample(range(100_000, 1_000_000), len(told))
        steps = [(at_s, node, Step("broadcast", value=value)) for value, (at_s, node) in zip(values, told, strict=True)]
        reads = [(read_s, node, Step("read")) for node in names_of(nodes)]
        history = self.ask("broadcast", nodes, [*steps, *reads], *plan, **more)
        self.go_on(read_s + 4.0)
        trace = self.world.trace
        self.sent = list(filter(among_nodes, trace.of_kind("send")))
        held = {self.asked[one.client]: Counter(map(text, one.result or ())) for one in history if one.kind == "read"}
        promised = [one for one in history if one.kind == "broadcast" and one.ending is Ending.OK]
        for node, one in itertools.product(held, promised):
            value, times = one.value, held[node][text(one.value)]
            about = partial(mentions, value=value, told=self.during(one))  # which has the promise, too
            self.must(times < 2, twice, f"{node} has the value {value} {times} times", "each value once", show=about)
            if not times:
                have = [name for name in held if held[name][text(value)]]
                forgot = self.asked[one.client] not in have and trace.of_kind("crash")
                name = self.cut_short(value, have) if missing is None else "forgets_at_restart" if forgot else missing
                sentence = f"{node} has not got the value {value}, which was acknowledged, by {read_s:g} s"
                self.must(False, name, sentence, f"{value} everywhere", f"on {', '.join(have) or 'no node'}", about)
        for event in self.sent:
            name = "no_dedupe" if trace[event.cause].kind == "deliver" else "resends_for_ever"
            sentence = f"{event.node} sends {event.peer} something at {event.at_s:.1f} s, and all have every value"
            self.must(event.at_s < read_s + 2.0, name, sentence, "silence until there is something new", event.words)
        return values

    def judge_budget(self) -> None:
        """One value may take so many messages, and not each of them several times."""
        self.sent = [event for event in self.sent if event.at_s >= 1.0]  # not what was said before the value came
        again = Counter((event.node, event.peer, text(event.fields)) for event in self.sent)
        ways = len({(event.node, event.peer) for event in self.sent})
        soon = len(self.sent) - len(again) > len(self.sent) / 3
        names = {"resends_too_soon": soon, "everyone_tells_everyone": ways > 40}
        what = "most of them once more before an answer could be there" if soon else f"on {ways} of 72 ways"
        sentence = f"one value took {len(self.sent)} messages between nine nodes, {what}"
        self.must(len(self.sent) <= BUDGET, names, sentence, f"at most {BUDGET}", len(self.sent), among_nodes)

    def cut_short(self, value: int, have: list[str]) -> str:
        """What a missing value proves: what had been done when a crash at a save ended a handler, and what not."""
        trace, name = self.world.trace, ""
        for crash in trace.of_kind("crash"):
            step = trace[crash.cause] if crash.cause is not None else crash
            if step.kind == "deliver" and mentions(step, value):
                done = [event for event in trace[step.index : crash.index] if event.cause == step.index]
                saved = any(event.kind == "save" and mentions(event, value) for event in done)
                said = any(event.kind == "send" and event.peer == step.peer for event in done)
                if said and not saved and crash.node not in have:
                    return "answers_before_saving"
                if saved and crash.node in have:
                    name = "value_and_debt_in_two_steps"  # unless somebody has answered before saving
        return name


def among_nodes(event: Event, nodes: Sequence[str] = SQUARE, value: int = 0) -> bool:
    """Whether an event is a message between two of these nodes, and tells this value, if one is given."""
    return {event.node, event.peer} <= {*nodes} and (not value or mentions(event, value))
