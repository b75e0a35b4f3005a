"""The check of exercise 05.3: a replicated log whose clients use n1, and switch to n2 when n1 fails permanently.

Each test case compares the acknowledged messages and commits with those that the surviving node returns at the end.

Source: the workload kafka of Maelstrom, https://github.com/jepsen-io/maelstrom, doc/workloads.md.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from labsupport.checkers.finding import Anomaly
from labsupport.checkers.kafka import partitioned_log
from labsupport.checks.run import situation
from labsupport.checks.trial import Trial, mentions
from labsupport.node.faults import Crash, Link, Partition, Planned
from labsupport.node.history import Ending, History, Operation
from labsupport.node.runner import SECOND
from labsupport.node.trace import Event
from labsupport.workloads import Step
from labsupport.workloads.kafka import BEGINNING

KEYS = ["orders", "payments"]
EARLY_READ_S = 5.0  # In some cases, a client polls n1 at this time, shortly before n1 fails.
FAILURE_S = 6.0
AFTER_FAILOVER_S = 6.3
FINAL_READ_S = 7.0
N1_FAILS = Crash("n1", FAILURE_S, None)
N2_RESTARTS = Crash("n2", 3.0, 0.5)
BRIEF_PARTITION = Partition([["n1"]], 1.9, 0.2)
LASTING_PARTITION = Partition([["n1"]], 2.0, None)
# With these faults, a request at 2 s cannot reach n2, while the responses to one at 1 s are still on their way to n1.
SLOW_RESPONSES = {("n2", "n1"): Link(delay_ms=1150.0, distribution="constant")}
COPIES_LOST = Partition([["n1"]], 1.3, None, one_way=True)
N1_FAILS_EARLY = Crash("n1", 2.5, None)  # All responses have arrived by then, and further retries would only cost time.
# After a restart between the two requests, n1 may give its messages the same numbers again.
CRASHES_AFTER_LOSS = ([N1_FAILS_EARLY], [Crash("n1", 1.95, 0.02), N1_FAILS_EARLY])
# The requirement that each anomaly breaks. For a missing message, that depends on whether a node crashed.
REQUIREMENT_OF = {
    **dict.fromkeys(["nonmonotonic send", "filled gap"], 1),
    **dict.fromkeys(["nonmonotonic poll", "poll skip", "never sent", "aborted read", "read before sent"], 2),
    **dict.fromkeys(["inconsistent offsets", "duplicate"], 6),
}
# A record that arrives late also looks like a skipped one. A filled gap may only be the result of another anomaly.
PRECEDENCE = {"nonmonotonic poll": -1, "filled gap": 1}


def _records(poll: Operation) -> list[tuple[str, int, Any]]:
    """Return the key, the offset and the message of each record that a successful poll has returned."""
    return [(key, offset, value) for key, records in poll.result.items() for offset, value in records]


def _describe(anomaly: Anomaly) -> str:
    """Return the anomaly's summary, naming the two requests if a poll contradicts an acknowledged send."""
    by_kind = {operation.kind: operation for operation in anomaly.operations}
    if anomaly.name != "inconsistent offsets" or by_kind.keys() != {"send", "poll"}:
        return anomaly.summary
    send = by_kind["send"]
    if by_kind["poll"].precedes(send):
        return (
            f"a poll returned a message at offset {send.result} of the log {send.key!r}, but a later Send of "
            f"{send.value!r} was acknowledged at the same offset"
        )
    return (
        f"the message {send.value!r} was acknowledged at offset {send.result} of the log {send.key!r}, but a poll "
        "returned a different message at that offset"
    )


class ReplicatedLog(Trial):
    """The test cases of exercise 05.3. Node n1 is the leader, and n2 is the follower that takes over from it."""

    passed = "each offset always held the same message, and all acknowledged data survived restarts and the loss of n1"
    runs = 2
    reply_requirement = 7

    @situation("clients send and poll without any faults", formerly="messages are sent, and polled", requirement=2)
    def no_faults(self) -> None:
        self.send_and_poll([1.0, 1.1, 1.2, 2.0, AFTER_FAILOVER_S], if_missing="poll_skips")
        first, second = self.ask("kafka", 2, [(at_s, "n1", Step("send", "orders", 7)) for at_s in (1.0, 2.0)])
        self.must(
            first.result != second.result,
            misconception="",
            sentence=f"two separate Send requests with equal values both received offset {first.result}",
            about=[first, second],
            requirement=1,
        )

    @situation(
        "an older commit arrives after a newer one", formerly="an old commit comes after a newer one", requirement=3
    )
    def reordered_commits(self) -> None:
        self.commit_and_list("n1", [0], "")
        self.commit_and_list("n1", [2, 5], "")
        self.commit_and_list("n1", [2, 5, 3], "commit_moves_back")

    @situation(
        "n1 restarts and receives more messages", formerly="n1 dies and starts again, and more is sent", requirement=5
    )
    def leader_restarts(self) -> None:
        self.sends_around_restart()
        self.commit_and_list("n1", [2, 5], "forgets_at_restart", Crash("n1", 4.0, 0.5))

    @situation("n1 fails permanently", formerly="n1 dies for good", requirement=5)
    def leader_fails(self) -> None:
        self.sends_around_failover()
        n2_restarts = Crash("n2", 6.8, 0.1)  # By then n2 has accepted messages on its own.
        self.send_and_poll(
            [AFTER_FAILOVER_S],
            N1_FAILS,
            n2_restarts,
            if_missing="forgets_at_restart",
            silent=None,
            available_from_s=FINAL_READ_S,
        )
        self.commit_and_list("n2", [2, 5], "acks_before_the_copy", N1_FAILS)
        self.commit_and_list("n2", [2, 5, 3], "commit_moves_back", N1_FAILS)

    @situation(
        "n2 restarts, then n1 fails permanently", formerly="n2 dies for a moment, and then n1 for good", requirement=5
    )
    def follower_restarts_then_leader_fails(self) -> None:
        self.sends_around_follower_restart()
        self.commit_and_list("n2", [2, 5], "forgets_at_restart", N2_RESTARTS, N1_FAILS)
        # A node that has restarted must also save what it has loaded, and what it has received since.
        restarts = [Crash(node, at_s, 0.1) for node, at_s in (("n1", 1.5), ("n2", 2.3), ("n1", 3.5), ("n2", 3.95))]
        self.send_and_poll([1.0, 2.0, 3.0, 4.0, 5.5], *restarts, N1_FAILS, silent=None, available_from_s=5.5)

    @situation(
        "n1 is partitioned from n2, restarts and then fails",
        formerly="n2 cannot be reached, n1 starts again, and then it dies",
        requirement=5,
    )
    def partition_then_leader_fails(self) -> None:
        n1_restarts = Crash("n1", 4.8, 0.1)
        self.send_during_lasting_partition()
        self.send_and_poll(
            [1.0, 3.0, 4.5, AFTER_FAILOVER_S],
            LASTING_PARTITION,
            n1_restarts,
            N1_FAILS,
            silent=None,
            read_before_failure=True,
        )

    @situation(
        "a replication message is lost, later ones arrive, and n1 fails",
        formerly="one message between the nodes is lost, later ones arrive, and n1 dies",
        requirement=5,
    )
    def lost_replication_message(self) -> None:
        self.send_around_brief_partition()
        self.commit_and_list("n2", [2, 5], "acks_before_the_copy", BRIEF_PARTITION, N1_FAILS, silent=None)
        self.fail_over_after_lost_copy()
        partitions = [BRIEF_PARTITION, Partition([["n1"]], 3.4, 0.2)]
        self.send_and_poll([1.0, 2.0, 3.5, 5.0], *partitions, N1_FAILS, silent=None, available_from_s=5.0)

    @situation(
        "replies from n2 are lost, then n1 restarts and later fails",
        formerly="answers between the nodes are lost, n1 starts again, and then it dies",
        requirement=6,
    )
    def lost_replies_from_follower(self) -> None:
        """Drop the replies from n2, so that it stores records that n1 considers unreplicated."""
        lost = Partition([["n2"]], 1.9, 1.0, one_way=True)
        self.send_and_poll(
            [1.0, 2.0, 3.5, AFTER_FAILOVER_S], lost, Crash("n1", 2.5, 0.1), N1_FAILS, silent=None, available_from_s=3.0
        )
        for crashes in CRASHES_AFTER_LOSS:
            self.send_and_poll([1.0, 2.0], COPIES_LOST, *crashes, N1_FAILS, silent=None, links=SLOW_RESPONSES)

    @situation(
        "delayed messages from n1 arrive after the failover",
        formerly="n1 dies, and what it has sent arrives later",
        requirement=6,
    )
    def delayed_messages_after_failover(self) -> None:
        # These messages are delayed until n2 has assigned their offsets to other records.
        slow = {("n1", "n2"): Link(straggle=0.9, straggle_ms=600.0)}
        self.send_and_poll([1.0, 5.9, AFTER_FAILOVER_S], N1_FAILS, silent=None, links=slow)
        self.poll_before_late_copies()

    @situation(
        "a node crashes while saving, and n1 later fails permanently",
        formerly="a node dies while it writes a message down, and later n1 for good",
        requirement=5,
    )
    def crash_while_saving(self) -> None:
        steps = [(1.0, "n1", Step("send", "orders", 7)), (FINAL_READ_S, "n2", Step("assign", BEGINNING, KEYS))]
        steps.append((FINAL_READ_S + 0.1, "n2", Step("poll", BEGINNING)))
        for crash_point in range(12):  # Crash before and after each of the first saves.
            self.dies_at = crash_point
            history = self.ask("kafka", 2, steps, N1_FAILS, silent=None)
            self.must_be_consistent(history, misconception="", final_from=FINAL_READ_S * SECOND)
            self.survivor_must_reply(history[-1])

    @situation(
        "a consumer keeps polling while replication messages are lost",
        formerly="somebody reads on while messages between the nodes are lost",
        requirement=2,
    )
    def polling_during_message_loss(self) -> None:
        """Require that polls skip no message, because a consumer never goes back to an earlier offset."""
        times = [1.0 + index / 10 for index in range(20)]
        values = iter(self.random.sample(range(1000), 40))
        sends = [(at_s, "n1", Step("send", "orders", next(values))) for at_s in times for _ in range(2)]
        reads = [(times[0], "n1", Step("assign", BEGINNING, KEYS)), *((at_s, "n1", Step("poll")) for at_s in times[1:])]
        history = self.ask("kafka", 2, [*sends, *reads], silent=None, link=Link(loss=0.4))
        polls = [operation.result for operation in history if operation.kind == "poll" and operation.result]
        self.goals["a poll returns messages while replication is lossy"] = any(poll.get("orders") for poll in polls)
        self.must_be_consistent(history, misconception="")

    @situation("a client commits while n1 is partitioned from n2, and then n1 fails", requirement=5)
    def commit_while_partitioned(self) -> None:
        self.commit_must_survive("acks_before_the_copy", Partition([["n1"]], 0.9, None), patience_s=2.5)
        for crashes in CRASHES_AFTER_LOSS:
            self.commit_must_survive("", COPIES_LOST, *crashes, earlier=[2], links=SLOW_RESPONSES)
            # An earlier commit that only n1 has is no reason to acknowledge this one.
            self.commit_must_survive("", Partition([["n1"]], 0.9, None), *crashes, earlier=[5])
        # The response to the earlier commit confirms the first and the last key of this one, but not the middle one.
        self.commit_must_survive("", COPIES_LOST, N1_FAILS_EARLY, earlier=[2], has_more_keys=True, links=SLOW_RESPONSES)

    @situation("a node crashes while saving a commit, and n1 later fails permanently", requirement=5)
    def crash_while_committing(self) -> None:
        for crash_point in range(8):  # Crash before and after each of the first saves.
            self.dies_at = crash_point
            self.commit_must_survive("forgets_at_restart")
        self.dies_at = None
        for node in ("n1", "n2"):
            self.commit_must_survive("", Crash(node, 3.8, 0.02), earlier=[1, 2, 3])
        # Half of the messages arrive late, so an older commit can reach n2 after the last one and after a restart.
        late = {("n1", "n2"): Link(straggle=0.5, straggle_ms=1800.0)}
        self.commit_must_survive("", Crash("n2", 4.6, 0.02), earlier=[1, 2, 3], links=late)

    @situation("n1 restarts and is polled before it receives another message", requirement=5)
    def poll_after_restart(self) -> None:
        """Poll without another Send, which could rebuild lost state such as the high watermark."""
        self.send_and_poll([1.0, 1.1], Crash("n1", 2.0, 0.5), if_missing="forgets_at_restart")

    @situation("tea and jam are sent and polled", requirement=2)
    def example(self) -> None:
        """Poll after each send, so that the second poll starts after tea, whichever offsets the node assigns."""
        steps = [
            (0.5, "n1", Step("assign", BEGINNING, ["orders"])),
            (1.0, "n1", Step("send", "orders", "tea")),
            (2.0, "n1", Step("poll", BEGINNING)),
            (3.0, "n1", Step("send", "orders", "jam")),
            (FINAL_READ_S, "n1", Step("poll", BEGINNING)),
        ]
        history = self.ask("kafka", 2, steps)
        self.must_be_consistent(history, misconception="poll_skips", final_from=FINAL_READ_S * SECOND)

    # The next cases need no commits, so they can run in earlier stages than the cases above that extend them.

    @situation("n1 restarts between two sends", requirement=5)
    def sends_around_restart(self) -> None:
        self.send_and_poll(
            [1.0, 1.1, 3.0, 3.1],
            Crash("n1", 2.0, 0.5),
            if_missing="forgets_at_restart",
            if_offset_reused="offset_reused",
        )

    @situation("n2 takes over the messages of n1", requirement=5)
    def sends_around_failover(self) -> None:
        """Crash n1 long after the first requests, so that replication has had enough time."""
        self.send_and_poll([1.0, 1.1, 1.2], N1_FAILS, if_missing="acks_before_the_copy")
        self.send_and_poll([1.0, 1.1, 1.2, AFTER_FAILOVER_S], N1_FAILS, if_offset_reused="offset_reused")

    @situation("n2 restarts before it takes over the messages", requirement=5)
    def sends_around_follower_restart(self) -> None:
        self.send_and_poll([1.0, 1.1], N2_RESTARTS, N1_FAILS, if_missing="forgets_at_restart")
        self.send_and_poll([1.0, 1.1, AFTER_FAILOVER_S], N2_RESTARTS, N1_FAILS, if_offset_reused="offset_reused")

    @situation("clients send while n1 cannot reach n2", requirement=5)
    def sends_during_partitions(self) -> None:
        self.send_during_lasting_partition()
        self.send_around_brief_partition()
        self.fail_over_after_lost_copy()

    def send_during_lasting_partition(self) -> None:
        options: dict[str, Any] = {"silent": None, "patience_s": 2.5, "available_from_s": FINAL_READ_S}
        self.send_and_poll([1.0, 2.1, 5.7], LASTING_PARTITION, N1_FAILS, if_missing="acks_before_the_copy", **options)

    def send_around_brief_partition(self) -> None:
        """Allow the send whose replication fails to go unacknowledged, but require later sends to succeed."""
        self.send_and_poll(
            [1.0, 2.0, 3.5, 4.5, AFTER_FAILOVER_S],
            BRIEF_PARTITION,
            N1_FAILS,
            if_missing="gap_ends_the_log",
            silent=None,
            available_from_s=3.0,
        )

    def fail_over_after_lost_copy(self) -> None:
        lost = Partition([["n1"]], 4.85, 1.09)  # Node n2 misses the send at 4.9 s but receives the next.
        self.send_and_poll(
            [1.0, 4.9, 5.95, AFTER_FAILOVER_S], lost, N1_FAILS, if_offset_reused="offset_reused", silent=None
        )

    def poll_before_late_copies(self) -> None:
        """Poll n2 while half of n1's last messages are in transit. A gap that it shows must outlast its restart."""
        times = [1.0, *[FAILURE_S - 0.05] * 10]
        values = self.random.sample(range(1000), len(times))
        steps = [(at_s, "n1", Step("send", "orders", value)) for at_s, value in zip(times, values, strict=True)]
        for at_s in (AFTER_FAILOVER_S, FINAL_READ_S):
            steps.append((at_s, "n2", Step("assign", BEGINNING, ["orders"])))
            steps += [(at_s + delay_s, "n2", Step("poll", BEGINNING)) for delay_s in (0.1, 0.2)]
        late = {("n1", "n2"): Link(straggle=0.5, straggle_ms=900.0)}
        history = self.ask("kafka", 2, steps, N1_FAILS, Crash("n2", 6.7, 0.02), silent=None, links=late)
        self.must_be_consistent(history, misconception="")

    # -------------------------------------------------------------------------------------------- assertions

    def send_and_poll(
        self,
        times: Sequence[float],
        *plan: Planned,
        if_missing: str = "",
        if_offset_reused: str = "",
        available_from_s: float = FAILURE_S,
        read_before_failure: bool = False,
        **options: Any,
    ) -> None:
        """Send messages, then poll every log from the beginning and compare.

        Args:
            times: When messages are sent. They go to n2 once n1 has failed permanently.
            plan: The faults to inject.
            if_missing: The misconception to report if an acknowledged message is missing.
            if_offset_reused: The misconception to report if two messages have the same offset.
            available_from_s: The time from which every request must succeed, whatever happened before.
            read_before_failure: Whether a client also polls n1 before it fails.
            options: Further arguments for `Trial.ask`.
        """
        reader = "n2" if N1_FAILS in plan else "n1"
        targets = [(at_s, "n1" if at_s < FAILURE_S else reader) for at_s in times]
        values = iter(self.random.sample(range(100_000, 1_000_000), 3 * len(targets)))
        sends = [(*target, Step("send", key, next(values))) for target in targets for key in (*KEYS, KEYS[0])]
        reads = [(FINAL_READ_S, reader, Step("assign", BEGINNING, [*KEYS, "returns"]))]
        reads += [(FINAL_READ_S + index / 10, reader, Step("poll", BEGINNING)) for index in range(1, 6)]
        if read_before_failure:
            reads += [
                (EARLY_READ_S, "n1", Step("assign", BEGINNING, KEYS)),
                (EARLY_READ_S + 0.1, "n1", Step("poll", BEGINNING)),
            ]
        history = self.ask("kafka", 2, [*sends, *reads], *plan, **options)
        for operation in history:
            must_succeed = operation.called >= available_from_s * SECOND
            sentence = f"{self.asked[operation.client]} did not reply successfully to {operation.text.split(' ->')[0]}"
            # An unanswered poll does not prove that data was lost.
            misconceptions = {if_missing: available_from_s < FINAL_READ_S}
            self.must(
                operation.ending is Ending.OK or not must_succeed,
                misconception=misconceptions,
                sentence=sentence,
                show=self.during(operation),
                about=[self.asked[operation.client], operation],
                requirement=7,
            )
        send_at_offset: dict[tuple[str, int], Operation] = {}
        for operation in history:
            if operation.kind != "send" or operation.ending is not Ending.OK:
                continue
            first = send_at_offset.setdefault((operation.key, operation.result), operation)
            if first is operation:
                continue
            sentence = (
                f"two different messages in the log {operation.key!r} were both acknowledged at offset "
                f"{operation.result}"
            )
            # A node that mistakes a new message for a duplicate repeats an offset without assigning it again.
            is_discarded = self.is_stored(first) and not self.is_stored(operation)
            if is_discarded:
                sentence += f", and no node stored the second one, {operation.value}"
            self.must(
                False,
                misconception={if_offset_reused: not is_discarded},
                sentence=sentence,
                expected="one message for each offset",
                show=self.during(first, operation),
                about=[first, operation],
                requirement="acknowledged offset",
            )
        self.must_be_consistent(history, misconception=if_missing, final_from=FINAL_READ_S * SECOND)

    def is_stored(self, send: Operation) -> bool:
        """Return whether a node has saved the message of a send, or has returned it in a poll."""
        trace = self.world.trace
        responses = [event for event in trace.of_kind("send") if event.label == "poll_ok"]
        return any(mentions(event, send.value) for event in (*trace.of_kind("save"), *responses))

    def during(self, *operations: Operation) -> Callable[[Event], bool]:
        """Also select the messages between the nodes while a write was open, which decide when it is acknowledged."""
        is_of_operations = super().during(*operations)
        spans = [(one.called, one.returned) for one in operations if one.kind in ("send", "commit") and one.returned]

        def is_selected(event: Event) -> bool:
            is_replication = event.kind in ("deliver", "lose") and {event.node, event.peer} == {"n1", "n2"}
            is_meanwhile = any(called <= event.at_s * SECOND <= returned for called, returned in spans)
            return is_of_operations(event) or (is_replication and is_meanwhile)

        return is_selected

    def must_be_consistent(self, history: History, misconception: str, final_from: float | None = None) -> None:
        """Reject the answer if the polls contradict the acknowledged sends."""
        if anomalies := partitioned_log(history, final_from).anomalies:
            first = min(anomalies, key=lambda anomaly: PRECEDENCE.get(anomaly.name, 0))
            if first.name == "poll skip":
                self.must_keep_polled_records(history, later=first.operations[-1])
            misconception = misconception if first.name in ("lost write", "unseen", "poll skip") else ""
            is_during_anomaly = self.during(*first.operations)
            node = self.asked[first.operations[-1].client]
            # For these anomalies, the evidence also shows the order in which records were delivered to the node.
            order_matters = first.name in ("nonmonotonic poll", "poll skip", "inconsistent offsets")
            delivery = ("deliver", node, first.key) if order_matters else ()

            def is_evidence(event: Event) -> bool:
                return is_during_anomaly(event) or (event.kind, event.node, event.fields.get("key")) == delivery

            self.must(
                False,
                misconception=misconception,
                sentence=_describe(first),
                show=is_evidence,
                about=first.operations,
                requirement=REQUIREMENT_OF.get(first.name, 5 if self.world.trace.of_kind("crash") else 2),
            )

    def must_keep_polled_records(self, history: History, later: Operation) -> None:
        """Reject the answer if the poll `later` has passed over a record that only the other node has ever returned.

        That record was lost in the failover, so the poll may well have returned all that its node has.
        """
        node = self.asked[later.client]
        polls = [operation for operation in history if operation.kind == "poll" and operation.ending is Ending.OK]
        kept = [record for poll in polls if self.asked[poll.client] == node for record in _records(poll)]
        for earlier in (poll for poll in polls if poll.precedes(later)):
            for key, offset, value in _records(earlier):
                is_passed = any(other == key and position >= offset for other, position, _ in _records(later))
                self.must(
                    (key, offset, value) in kept or not is_passed,
                    misconception="",
                    sentence=(
                        f"{self.asked[earlier.client]} returned the message {value!r} at offset {offset} of the log "
                        f"{key!r} in a poll, but after the failover {node} did not return it there"
                    ),
                    show=self.during(earlier, later),
                    about=[earlier, later],
                    requirement=6,
                )

    def commit_and_list(
        self, reader: str, offsets: Sequence[int], misconception: str, *plan: Planned, **options: Any
    ) -> None:
        """Commit offsets at n1, then require that `reader` lists the highest acknowledged offset of each key."""
        offset_maps = [{"orders": offset, "payments": 10 * index} for index, offset in enumerate(offsets, 1)]
        commits = [
            (1.0 + index, "n1", Step("commit", value=offset_map)) for index, offset_map in enumerate(offset_maps)
        ]
        # The surviving node must still accept commits.
        commits.append((AFTER_FAILOVER_S, reader, Step("commit", value={"returns": 1})))
        list_offsets = Step("committed", value=KEYS)
        # The first listing comes before any commit, when the node has no offsets yet.
        steps = [(0.5, "n1", list_offsets), *commits, (FINAL_READ_S, reader, list_offsets)]
        _, *commit_results, last_commit, listing = self.ask("kafka", 2, steps, *plan, **options)
        # A commit that was not acknowledged may or may not have taken effect.
        acknowledged = sum(operation.ending is Ending.OK for operation in commit_results)
        acceptable = [
            {key: max(offset_map[key] for offset_map in offset_maps[:end]) for key in KEYS}
            for end in range(acknowledged, len(offset_maps) + 1)
        ]
        sentence = (
            f"{reader} listed the wrong committed offsets after clients committed "
            f"{', then '.join(map(str, offset_maps))}, "
            "and then an offset for the key 'returns'"
        )
        # A missing offset is equivalent to 0.
        is_correct = dict.fromkeys(KEYS, 0) | (listing.result or {}) in acceptable
        if listing.ending is not Ending.OK:
            requirement = 7
        elif not listing.result.keys() <= set(KEYS):
            requirement = 4
        elif list(offsets) != sorted(offsets):
            requirement = 3
        else:
            requirement = 5 if plan else 4
        self.must(
            is_correct,
            misconception=misconception,
            sentence=sentence,
            expected=acceptable[0],
            got=listing.result,
            show=self.during(commit_results[-1], last_commit, listing),
            about=listing,
            requirement=requirement,
        )

    def survivor_must_reply(self, operation: Operation) -> None:
        """Require that n2 replies to a request after the failover, unless the check has crashed it since then."""
        has_crashed = any(crash.at_s > FAILURE_S for crash in self.world.trace.of_kind("crash"))
        self.must(
            operation.ending is Ending.OK or has_crashed,
            misconception="",
            sentence=f"n2 did not reply successfully to {operation.text.split(' ->')[0]} after n1 had failed",
            show=self.during(operation),
            about=["n2", operation],
            requirement=7,
        )

    def commit_must_survive(
        self,
        misconception: str,
        *plan: Planned,
        earlier: Sequence[int] = (),
        has_more_keys: bool = False,
        **options: Any,
    ) -> None:
        """Commit one offset at n1. If n1 acknowledges it, require that n2 lists it after n1 has failed.

        The offsets `earlier`, which are not higher, are committed before it, one per second. With `has_more_keys`,
        every commit also has two keys whose offsets stay the same.
        """
        unchanged = {"invoices": 1, "orders": 0, "returns": 1} if has_more_keys else {}
        offset_maps = enumerate(unchanged | {"orders": offset} for offset in [*earlier, 5])
        steps = [(1.0 + index, "n1", Step("commit", value=offset_map)) for index, offset_map in offset_maps]
        steps.append((FINAL_READ_S, "n2", Step("committed", value=KEYS)))
        *_, commit, listing = self.ask("kafka", 2, steps, *plan, N1_FAILS, silent=None, **options)
        self.survivor_must_reply(listing)
        if commit.ending is Ending.OK and listing.ending is Ending.OK:
            sentence = "n1 acknowledged a commit of offset 5 for 'orders', but n2 did not list it after n1 had failed"
            is_listed = listing.result.get("orders") == 5
            self.must(
                is_listed,
                misconception=misconception,
                sentence=sentence,
                expected={"orders": 5},
                got=listing.result,
                show=self.during(commit, listing),
                about=[commit, listing],
            )
