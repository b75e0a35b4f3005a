"""The check of exercise 01.3: clients submit values to the learner's nodes, and every value must reach every node.

Apart from the statement's example, each value is a distinct six-digit number, so the check can find it in any message,
whatever format the learner uses.

The exercise is modeled on Maelstrom's broadcast workload: https://github.com/jepsen-io/maelstrom, doc/workloads.md.
"""

from __future__ import annotations

import itertools
from collections import Counter
from collections.abc import Sequence
from functools import partial
from typing import Any

from labsupport.checks.run import situation
from labsupport.checks.trial import Trial, mentions, names_of
from labsupport.node.codec import text
from labsupport.node.faults import Crash, Link, Partition, Planned
from labsupport.node.history import Ending
from labsupport.node.runner import SECOND
from labsupport.node.trace import Event
from labsupport.sim.evidence import Last
from labsupport.workloads import Step

PROPAGATION_LIMIT_S = 1.0  # Without faults, a value must reach every node within this time.
RECOVERY_LIMIT_S = 3.0  # After a partition heals or a node restarts, a value must reach every node within this time.
# One value may cost this many messages. Sending to every neighbor, with acknowledgements, takes 48.
MESSAGE_BUDGET = 60
GRID = names_of(9)  # The nodes form a 3 by 3 grid with n5 in the center.
RESTART_ALL = [Crash(name, 5.0, 0.3) for name in GRID]


class Broadcasts(Trial):
    """The test cases of exercise 01.3. Each case states which misconception explains a value that a node lacks."""

    passed = "every value reached every node despite message loss, partitions and crashes, and the traffic then stopped"
    link = Link(delay_ms=10.0)
    storm = "no_dedupe"
    reply_requirement = 1
    storm_requirement = 7

    @situation("two nodes run without faults", formerly="two nodes, and nothing goes wrong", requirement=3)
    def two_nodes_without_faults(self) -> None:
        self.broadcast_and_read([(1.0, "n1")], 10.0, nodes=2)

    @situation(
        "nine nodes in a grid run without faults",
        formerly="nine nodes in a square, and nothing goes wrong",
        requirement=4,
    )
    def grid_without_faults(self) -> None:
        self.broadcast_and_read([(1.0, "n1"), (2.0, "n8")], 9.0, if_missing="tells_only_its_neighbours")
        for name in ("n1", *self.random.sample(GRID, 2)):  # The longest path starts in a corner.
            self.broadcast_and_read([(1.0, name)], 1.0 + PROPAGATION_LIMIT_S, if_missing="waits_for_the_next_round")
            self.check_message_budget()

    @situation("individual messages are lost", formerly="a message gets lost, and so does one of two", requirement=3)
    def lost_messages(self) -> None:
        self.broadcast_and_read([(1.0, "n1")], 30.0, Partition([["n1"]], 0.9, 0.2), nodes=2, if_missing="sends_once")
        broadcasts = [(1.0, "n1"), (1.05, "n1")]
        self.broadcast_and_read(
            broadcasts, 30.0, Partition([["n1"]], 0.9, 0.13), nodes=2, if_missing="one_answer_for_all"
        )
        slow_link = Link(delay_ms=100.0, distribution="constant")
        drop_second_value = Partition([["n1"]], 1.13, 0.05)
        self.broadcast_and_read(
            broadcasts, 30.0, drop_second_value, nodes=2, link=slow_link, if_missing="one_answer_for_all"
        )

    @situation("forty values are broadcast in sequence", formerly="forty values, one after the other", requirement=6)
    def long_sequence_of_values(self) -> None:
        broadcasts = [(1.0 + 0.4 * index, self.random.choice(GRID[:5])) for index in range(40)]
        partition = Partition([["n1"]], 1.3, 0.3)
        self.check_retry_intervals(self.broadcast_and_read(broadcasts, 20.0, partition, nodes=5, topology="line"))
        first_bytes = self.bytes_sent(1.0, 5.0)
        last_bytes = self.bytes_sent(13.0, 17.0)
        self.must(
            last_bytes < 2 * first_bytes,
            misconception="whole_set_on_each_change",
            sentence=(
                f"the traffic between nodes grew from {first_bytes:,} bytes for the first ten values to {last_bytes:,} "
                "for the last ten"
            ),
            expected="less than twice as many bytes",
            show=among_nodes,
            about=max(self.sent, key=lambda event: len(text(event.fields)), default=None),
            requirement=6,
        )

    def bytes_sent(self, start_s: float, end_s: float) -> int:
        """Return the total size of the messages that the nodes sent to each other in this period."""
        return sum(len(text(event.fields)) for event in self.sent if start_s <= event.at_s < end_s)

    @situation(
        "node and client messages are duplicated, delayed and reordered",
        formerly="messages come twice, late, and in any order, also those of clients",
        requirement=3,
    )
    def duplicated_and_reordered_messages(self) -> None:
        broadcasts = [(1.0 + index / 4, self.random.choice(GRID)) for index in range(8)]
        link = Link(delay_ms=10.0, loss=0.2, duplicate=0.5, straggle=0.2)
        self.broadcast_and_read(broadcasts, 20.0, silent="answers_only_when_all_have_it", link=link, until_s=10.0)
        delaying_link = Link(duplicate=1.0, straggle=0.5, straggle_ms=3000.0)
        self.broadcast_and_read(
            broadcasts,
            20.0,
            if_missing="starts_anew_when_told_again",
            silent=None,
            client_link=delaying_link,
            until_s=10.0,
        )

    @situation(
        "the grid is partitioned for eight seconds",
        formerly="the square is cut in two for eight seconds",
        requirement=3,
    )
    def grid_partitioned(self) -> None:
        side = self.random.choice([["n1", "n4", "n7"], ["n1", "n2", "n3"], ["n9", "n6", "n8", "n5"], ["n1"]])
        rest = [name for name in GRID if name not in side]
        broadcasts = [(3.0 + index / 2, self.random.choice(part)) for index in range(2) for part in (side, rest)]
        values = self.broadcast_and_read(
            broadcasts,
            40.0,
            Partition([side], 2.0, 8.0),
            if_missing="gives_up_after_a_few_tries",
            silent="answers_only_when_all_have_it",
        )
        self.check_retry_intervals(values, may_repeat=True)

    def check_retry_intervals(self, values: Sequence[int], may_repeat: bool = False) -> None:
        """Check that nodes retry often enough. A message without a value, such as a probe, counts as a retry too.

        With `may_repeat`, old values that accompany a new one are not late retries. A later stage limits that traffic.
        """
        last_sent_s: dict[tuple[str, str, int], float] = {}
        for event in self.sent:
            content = text(event.fields)
            carried = [value for value in values if str(value) in content]
            has_new_value = any((event.node, event.peer, value) not in last_sent_s for value in carried)
            at_s = event.at_s
            for value in carried or values:
                link_and_value = (event.node, event.peer, value)
                previous_s = last_sent_s.get(link_and_value, at_s if carried else -RECOVERY_LIMIT_S)
                sentence = (
                    f"{event.node} waited from {previous_s:.1f} s until {at_s:.1f} s to resend {value} to {event.peer}"
                )
                if at_s - previous_s < RECOVERY_LIMIT_S or (may_repeat and has_new_value):
                    last_sent_s[link_and_value] = at_s
                else:
                    expected = f"a retry within {RECOVERY_LIMIT_S:g} s"
                    show = partial(among_nodes, nodes=link_and_value[:2], value=value)
                    self.must(
                        not carried,
                        misconception="waits_too_long",
                        sentence=sentence,
                        expected=expected,
                        show=show,
                        about=event,
                        requirement=5,
                    )

    @situation(
        "a value is broadcast after all nodes have restarted",
        formerly="all nodes die and start again, and then a value comes",
        requirement=3,
    )
    def broadcast_after_restart(self) -> None:
        broadcasts = [(1.0, "n1"), (7.0, self.random.choice(GRID))]
        self.broadcast_and_read(
            broadcasts,
            12.0,
            *RESTART_ALL,
            if_missing="forgets_its_neighbours",
            if_duplicated="seen_mark_lost_at_restart",
        )
        partition = Partition([["n1"]], 6.9, 0.3)
        self.broadcast_and_read([(7.0, "n1")], 12.0, *RESTART_ALL, partition, if_missing="timer_not_set_after_restart")

    @situation(
        "an isolated node accepts a value, crashes and restarts",
        formerly="a node that is cut off takes a value, dies and starts again",
        requirement=3,
    )
    def isolated_node_restarts(self) -> None:
        isolation = Partition([["n5"]], 2.0, 4.0)
        crash = Crash("n5", 4.0, 0.3)
        broadcasts = [(1.0, "n1"), (3.0, "n5")]  # The other nodes have only one of n5's two values.
        self.broadcast_and_read(
            broadcasts, 6.0 + RECOVERY_LIMIT_S, isolation, crash, if_missing="forgets_what_it_owes", if_duplicated=""
        )

    @situation(
        "delayed duplicates arrive after all nodes have restarted",
        formerly="all nodes die and start again, and copies of old messages come late",
        requirement=3,
    )
    def duplicates_after_restart(self) -> None:
        delaying_link = Link(delay_ms=10.0, duplicate=1.0, straggle=0.3, straggle_ms=4000.0)
        broadcasts = [(1.0 + index / 2, self.random.choice(GRID)) for index in range(6)]
        last_crash = Crash(self.random.choice(GRID), 12.0, 0.3)  # By then, the node has acknowledged every value.
        self.broadcast_and_read(
            broadcasts,
            16.0,
            *RESTART_ALL,
            last_crash,
            link=delaying_link,
            until_s=10.0,
            if_missing="forgets_at_restart",
            if_duplicated="seen_mark_lost_at_restart",
        )

    @situation("nodes crash while saving", formerly="nodes die while they save", requirement=3)
    def crash_while_saving(self) -> None:
        options: dict[str, Any] = {"if_missing": None, "silent": None}
        run_once = partial(self.broadcast_and_read, [(1.0, "n1")], 6.0, nodes=2, until_s=4.0, **options)
        for _ in self.whenever_it_dies(run_once):
            pass  # `broadcast_and_read` has already checked this run.
        # The clients' link duplicates every request, so each of these values is submitted twice.
        broadcasts = [(1.0 + 0.06 * index, self.random.choice(GRID[:5])) for index in range(80)]
        options |= {"crash_at_save": 0.25, "down_ms": (5.0, 40.0), "until_s": 7.0}
        self.broadcast_and_read(
            broadcasts, 11.0, nodes=5, topology="line", client_link=Link(delay_ms=100.0, duplicate=1.0), **options
        )

    @situation("two nodes are partitioned for a minute", requirement=3)
    def long_partition(self) -> None:
        partition = Partition([["n1"]], 0.9, 60.0)
        self.check_retry_intervals(
            self.broadcast_and_read([(1.0, "n1")], 75.0, partition, nodes=2, if_missing="gives_up_after_a_few_tries")
        )

    @situation("the value 20 is broadcast without faults", requirement=3)
    def example(self) -> None:
        self.broadcast_and_read([(1.0, "n1")], 10.0, nodes=2, values=[20], must_stop=False)
        self.broadcast_and_read(
            [(1.0, "n1")], 10.0, nodes=4, values=[20], must_stop=False, if_missing="tells_only_its_neighbours"
        )

    @situation("the first gossip with the value 20 is lost", requirement=3)
    def example_with_loss(self) -> None:
        partition = Partition([["n1"]], 0.9, 0.2)
        self.broadcast_and_read(
            [(1.0, "n1")], 30.0, partition, nodes=2, values=[20], must_stop=False, if_missing="sends_once"
        )
        # A random value follows, because a node could list the example's value without having received it.
        self.broadcast_and_read([(1.0, "n1")], 30.0, partition, nodes=2, must_stop=False)

    # ------------------------------------------------------------------------------------------------------ helpers

    def broadcast_and_read(
        self,
        broadcasts: Sequence[tuple[float, str]],
        read_s: float,
        *plan: Planned,
        nodes: int = len(GRID),
        values: Sequence[int] = (),
        must_stop: bool = True,
        if_missing: str | None = "",
        if_duplicated: str = "no_dedupe",
        **options: Any,
    ) -> Sequence[int]:
        """Broadcast values at the given times, read from all nodes later, and return the values.

        Args:
            broadcasts: The time and the receiving node of each broadcast request.
            read_s: The time of the final reads.
            plan: The faults to inject.
            nodes: The number of nodes.
            values: The value of each request. By default, they are chosen at random.
            must_stop: Whether the nodes must stop sending once they all have every value.
            if_missing: The misconception to report if a node lacks a value. With None, `diagnose_crash` chooses it.
            if_duplicated: The misconception to report if a node lists a value more than once.
            options: Further arguments for `Trial.ask`.
        """
        values = values or self.random.sample(range(100_000, 1_000_000), len(broadcasts))
        steps = [
            (at_s, node, Step("broadcast", value=value)) for value, (at_s, node) in zip(values, broadcasts, strict=True)
        ]
        reads = [(read_s, node, Step("read")) for node in names_of(nodes)]
        history = self.ask("broadcast", nodes, [*steps, *reads], *plan, **options)
        if must_stop:
            self.go_on(read_s + 4.0)
        trace = self.world.trace
        self.sent = list(filter(among_nodes, trace.of_kind("send")))
        counts = {
            self.asked[operation.client]: Counter(map(text, operation.result or ()))
            for operation in history
            if operation.kind == "read"
        }
        acknowledged = [
            operation for operation in history if operation.kind == "broadcast" and operation.ending is Ending.OK
        ]
        for node, operation in itertools.product(counts, acknowledged):
            value = operation.value
            count = counts[node][text(operation.value)]
            # The evidence includes the client's request and its acknowledgement, which need not contain the value.
            is_evidence = partial(mentions, value=value, told=self.during(operation))
            self.must(
                count < 2,
                misconception=if_duplicated,
                sentence=f"{node} listed the value {value} {count} times",
                expected="each value once",
                show=is_evidence,
                about=[operation, Last("send", node, "read_ok")],
                requirement=2,
            )
            if not count:
                holders = [name for name in counts if counts[name][text(value)]]
                asked = self.asked[operation.client]
                crashes_s = [crash.at_s for crash in trace.of_kind("crash") if crash.node == asked]
                forgot = asked not in holders and any(at_s * SECOND >= operation.called for at_s in crashes_s)
                if if_missing is None:
                    misconception = self.diagnose_crash(value, holders)
                elif forgot:
                    misconception = "forgets_at_restart"
                else:
                    misconception = if_missing
                self.must(
                    False,
                    misconception=misconception,
                    sentence=f"{node} did not have the acknowledged value {value} when it was read at {read_s:g} s",
                    expected=f"{value} on every node",
                    got=f"{value} on {', '.join(holders) or 'no node'}",
                    show=is_evidence,
                    about=[operation, Last("send", node, "read_ok")],
                    requirement=3,
                )
        if not must_stop:
            return values
        for event in self.sent:
            if event.at_s < read_s + 2.0:
                continue
            misconception = "no_dedupe" if trace[event.cause].kind == "deliver" else "resends_for_ever"
            self.must(
                False,
                misconception=misconception,
                sentence=(
                    f"{event.node} sent {event.peer} a message at {event.at_s:.1f} s, when all nodes had every value"
                ),
                expected="no messages until the next broadcast",
                got=event.words,
                about=event,
                requirement=7,
            )
        return values

    def check_message_budget(self) -> None:
        """Check that broadcasting a single value took no more messages than the budget allows."""
        self.sent = [event for event in self.sent if event.at_s >= 1.0]  # Ignore traffic before the broadcast.
        distinct_messages = Counter((event.node, event.peer, text(event.fields)) for event in self.sent)
        links_used = len({(event.node, event.peer) for event in self.sent})
        many_repeats = len(self.sent) - len(distinct_messages) > len(self.sent) / 3
        misconceptions = {"resends_too_soon": many_repeats, "everyone_tells_everyone": links_used > 40}
        cause = "many of which were repeats" if many_repeats else f"using {links_used} of the 72 possible links"
        self.must(
            len(self.sent) <= MESSAGE_BUDGET,
            misconception=misconceptions,
            sentence=f"one value caused {len(self.sent)} messages between nine nodes, {cause}",
            expected=f"at most {MESSAGE_BUDGET}",
            got=len(self.sent),
            show=among_nodes,
            about=self.sent[MESSAGE_BUDGET : MESSAGE_BUDGET + 1],
            requirement=4,
        )

    def diagnose_crash(self, value: int, holders: list[str]) -> str:
        """Return the misconception behind a missing value, based on what a handler had done before it crashed."""
        trace = self.world.trace
        misconception = ""
        for crash in trace.of_kind("crash"):
            trigger = trace[crash.cause] if crash.cause is not None else crash
            if trigger.kind == "deliver" and mentions(trigger, value):
                effects = [event for event in trace[trigger.index : crash.index] if event.cause == trigger.index]
                saved = any(event.kind == "save" and mentions(event, value) for event in effects)
                replied = any(event.kind == "send" and event.peer == trigger.peer for event in effects)
                if replied and not saved and crash.node not in holders:
                    return "answers_before_saving"
                if saved and crash.node in holders:
                    # The search continues, because answers_before_saving at a later crash takes precedence.
                    misconception = "value_and_debt_in_two_steps"
        return misconception


def among_nodes(event: Event, nodes: Sequence[str] = GRID, value: int = 0) -> bool:
    """Return whether an event is a message between two of these nodes that contains `value`, if one is given."""
    return {event.node, event.peer} <= {*nodes} and (not value or mentions(event, value))
