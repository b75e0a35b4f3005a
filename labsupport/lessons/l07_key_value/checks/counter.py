"""The check of exercise 07.4: clients update a counter at every node, and all nodes must converge to the sum."""

from labsupport.checks.run import production_case, situation
from labsupport.checks.trial import Trial
from labsupport.node.faults import Crash, Link, Partition
from labsupport.sim.evidence import Last
from labsupport.workloads import Step


class CounterCheck(Trial):
    """Update a replicated counter under network faults, and require every node to converge to the sum."""

    passed = "all nodes converged to the correct sum despite duplicates, reordering and partitions"
    runs = 3  # The order of messages depends on the seed.
    link = Link(distribution="constant")  # Messages stay in order unless a case uses another link.
    reply_requirement = 1

    @situation(
        "one node is updated, and the others are read",
        formerly="one node counts, and the others are asked",
        requirement=2,
    )
    def one_node_updated(self) -> None:
        steps = [(1.0 + 0.2 * index, "n1", Step("add", value=1)) for index in range(20)]
        steps += [(5.1, "n1", Step("add", value=0)), (9.9, "n2", Step("read")), (9.9, "n3", Step("read"))]
        reads = self.ask("pn-counter", 3, steps)[-2:]
        values = {self.asked[read.client]: read.result for read in reads}
        self.must(
            set(values.values()) == {20},
            misconception={"merges_by_sum": max(values.values()) > 20},
            sentence="a client added a total of 20 through n1, but five seconds later n2 or n3 returned another value",
            expected=20,
            got=values,
            about=[read for read in reads if read.result != 20],
        )

    @situation("three clients add concurrently", formerly="three clients count at a time", requirement=2)
    def concurrent_adds(self) -> None:
        self.holds("g-counter", misconception="one_number_for_all")

    @situation("some deltas are negative", formerly="some is taken away again", requirement=2)
    def negative_deltas(self) -> None:
        self.holds("pn-counter", misconception="only_grows")

    @situation("messages are reordered", formerly="messages overtake each other", requirement=3)
    def reordered_messages(self) -> None:
        self.holds("pn-counter", misconception="", link=Link(straggle=0.5, straggle_ms=1000.0))

    @situation("every message is duplicated", formerly="every message comes twice", requirement=3)
    def duplicated_messages(self) -> None:
        self.holds("pn-counter", misconception="sends_increments", duplicate=1.0)

    @situation("a node is partitioned and then reconnects", formerly="a node is cut off, and comes back", requirement=2)
    def partition_heals(self) -> None:
        self.holds("pn-counter", "sends_once", Partition([["n1"]], at_s=1.0, for_s=6.0))

    @situation(
        "a partitioned node receives requests", formerly="a node is alone for a while, and is asked", requirement=1
    )
    def requests_to_partitioned_node(self) -> None:
        steps = [(2.0, "n1", Step("add", value=2)), (3.0, "n1", Step("read")), (20.0, "n2", Step("read"))]
        partition = Partition([["n1"]], at_s=1, for_s=9)
        history = self.ask("pn-counter", 3, steps, partition, silent="asks_the_others_first", patience_s=0.1)
        self.must(
            history[-1].result == 2,
            misconception="",
            sentence=f"n2 returned {history[-1].result} instead of 2, although the partition had healed 10 s earlier",
            expected=2,
            got=history[-1].result,
            about=history[-1],
            requirement=2,
        )

    @situation("a partition heals a minute after the last update", requirement=2)
    def partition_heals_long_after_last_update(self) -> None:
        """Catch nodes that stop gossiping, or keep backing off, while there are no updates."""
        steps = [(2.0, "n1", Step("add", value=2)), (2.0, "n2", Step("add", value=5))]
        steps += [(67.0, name, Step("read")) for name in ("n1", "n2")]
        history = self.ask("pn-counter", 3, steps, Partition([["n1"]], at_s=1.0, for_s=61.0))
        for read in history[-2:]:
            self.must(
                read.result == 7,
                misconception="",
                sentence=(
                    f"{self.asked[read.client]} returned {read.result} instead of 7, although a partition of 61 s had "
                    "healed 5 s earlier"
                ),
                expected=7,
                got=read.result,
                show=self.during(*history),
                about=read,
            )

    @situation("n1 adds 3 and is read", requirement="own additions")
    def example(self) -> None:
        # Either read may show the update, because a node has five seconds to converge.
        steps = [(1.0, "n1", Step("add", value=3)), (1.05, "n1", Step("read")), (6.0, "n1", Step("read"))]
        _, first, last = self.ask("pn-counter", 3, steps)
        self.must(
            3 in (first.result, last.result),
            misconception="",
            sentence=f"a client added 3 through n1, but n1 then returned {last.result}",
            expected=3,
            got=last.result,
            about=last,
        )

    @production_case("a node restarts during a partition")
    def restart_during_partition(self) -> None:
        deltas = {0.5: 100, 0.7: -40, 6.5: 7, 9.0: 5, 9.2: -2}
        total = sum(deltas.values())
        steps = [(at_s, "n1", Step("add", value=delta)) for at_s, delta in deltas.items()]
        steps += [(15.0, name, Step("read")) for name in ("n1", "n2", "n3")]
        plan = (Partition([["n1"]], at_s=6.0, for_s=4.0), Crash("n1", at_s=7.0, restart_after_s=0.5))
        values = {self.asked[read.client]: read.result for read in self.ask("pn-counter", 3, steps, *plan)[-3:]}
        self.must(
            set(values.values()) == {total},
            # Either all updates since the partition are missing, or only the one before the crash.
            misconception={"forgets_totals_in_a_crash": values["n2"] in (100 - 40, total - 7)},
            sentence=f"n1 acknowledged updates that add up to {total}, but the counter was wrong after n1 restarted",
            expected=total,
            got=values,
            about=[Last("send", node, "read_ok") for node in values if values[node] != total],
        )
