"""The check of exercise 05.1: a producer keeps each account's events in order and reports only those that were stored.

The partitioner and `acks` are described at https://kafka.apache.org/documentation/#producerconfigs.
"""

from __future__ import annotations

import re
import sys
import traceback
from collections import Counter
from collections.abc import Callable, Sequence
from typing import Any, TypeVar

from confluent_kafka import Producer

from labsupport.checks.kafka import QUICK_PRODUCER_START, LogRecord, Topic
from labsupport.checks.rpc import LEARNER, RpcStage, obey
from labsupport.checks.run import production_case, situation
from labsupport.observe.child.peer import Peer
from labsupport.observe.child.reporting import user_frames
from labsupport.observe.child.returned import Returned, as_text, capture_items, quote
from labsupport.observe.wiretap import ANSWER, JOINS, one_line
from labsupport.observe.wiretap.kafka import count_records

EXAMPLE = [("ann", "+10"), ("bob", "+7"), ("ann", "-5")]
PARTITIONS = 3
ACCOUNTS = 12  # With this many accounts, a random partitioner passes only once in half a million runs.
MAX_RESPONSES = 4 * ACCOUNTS  # One response per event is enough, unless the producer keeps resending.
MAX_BATCH_BYTES = 20_000  # The topic rejects batches with more bytes than this.
CLIENT_LIMIT_BYTES = 1_000_000  # This is the default of the client setting `message.max.bytes`.
MAX_REPORTED_CHARS = 5 * MAX_BATCH_BYTES  # Only the text that exceeds the client's limit is longer.
UNUSUAL_TEXTS = ("", "+10 € für Zoë", " two\nlines ")
SMALL_BUFFER = {"queue.buffering.max.messages": 10}
EARLY_RETURN_S = 0.5  # A function that does not wait for the broker returns within this time.
RETRY_WINDOW_S = 2.5  # A producer with a one-second timeout retries within this time.
LONG_DELAY_S = 13.0  # With this further delay, a response outlasts the usual timeouts for `flush`.
BUFFER_METHODS = ("produce", "poll", "flush", "commit_transaction")
UNLIMITED_WAIT = re.compile(r"^[^#]*\.(flush|commit_transaction)\(\)")

T = TypeVar("T")


def run_sender(given: Any, tell: Any, check: Peer, options: dict[str, Any], topic: str) -> None:
    """In the child process, send events on request and report the partitions that Python's hash() would choose."""
    buffered: dict[int, int] = {}

    def count_buffered(frame: object, event: str, function: Any) -> None:
        # The client is a C extension, whose methods cannot be wrapped.
        if event == "c_return" and function.__name__ in BUFFER_METHODS and isinstance(function.__self__, Producer):
            buffered[id(function.__self__)] = len(function.__self__)

    def has_left_messages() -> bool:
        return any(buffered.values())

    def send_events(events: list[list[str]]) -> Returned:
        buffered.clear()
        sys.setprofile(count_buffered)
        try:
            reported = given.send_events(options, topic, [(account, text) for account, text in events])
        finally:
            sys.setprofile(None)
        if not reported:  # The first stages accept a function without a return statement.
            return Returned([], quote(reported))
        return capture_items(reported, lambda pair: [as_text(part)[:MAX_REPORTED_CHARS] for part in pair])

    def hashed(account: str) -> list[int]:
        return [given.hash(account) % PARTITIONS, abs(given.hash(account)) % PARTITIONS]

    def configure(settings: dict[str, Any]) -> None:
        options.update(settings)

    def send_with_huge_event(events: list[list[str]]) -> Returned:
        first, *others = events
        return send_events([first, [first[0], "x" * (CLIENT_LIMIT_BYTES + 1)], *others])

    obey(tell, check, send_events, hashed, configure, send_with_huge_event, waits_without_limit, has_left_messages)


def waits_without_limit() -> bool:
    """In the child process, return whether the learner's code is only waiting in calls that have no timeout."""
    stacks = [user_frames(traceback.extract_stack(frame)) for frame in sys._current_frames().values()]
    lines = [stack[-1].source for stack in stacks if stack]
    return bool(lines) and all(map(UNLIMITED_WAIT.search, lines))


class Sending(RpcStage):
    """The test cases of exercise 05.1. The topic already holds one event per account, which fixes its partition."""

    passed = "each account's events were stored in order without duplicates, and every returned event is in the log"

    def begin(self) -> None:
        self.topic = self._open.enter_context(Topic.of(self.run, PARTITIONS, max_message_bytes=str(MAX_BATCH_BYTES)))
        self.accounts = [f"account-{number}" for number in self.run.random.sample(range(1000, 10_000), ACCOUNTS)]
        self.topic.publish((account, "opened") for account in (*dict(EXAMPLE), *self.accounts))
        self.partition_of = {str(record.key): record.partition for record in self.topic.records()}
        options = self.topic.options(self.wire, LEARNER) | QUICK_PRODUCER_START
        self.start(run_sender, options=options, topic=self.topic.name)

    def describe_call(self, function: str, arguments: Sequence[Any]) -> str:
        if function == "configure":
            return f"changes the options to include {arguments[0]}"
        events = [(account, one_line(text, 20)) for account, text in arguments[0]]
        huge = ", and one that is too large for the client" if function == "send_with_huge_event" else ""
        return f"send_events({len(events)} events{huge}: {', '.join(map(repr, events))})"

    def round_trip(self) -> None:
        """Wait until the broker has responded to a request, and any consumer group of the learner's code is stable."""
        self.topic.publish([("", "are you there?")])
        if any(event.name == JOINS for event in self.events):  # The learner's code may be waiting for a rebalance.
            self.topic.wait_for_groups()
            self.settles(self.topic.is_settled, what="the consumer group to assign its partitions")

    def happens(self, condition: Callable[[], T], *arguments: Any, **options: Any) -> T | None:
        """Count each response of the broker as progress, because a producer may send its events one by one."""
        options.setdefault("progress", self._count_responses)
        return super().happens(condition, *arguments, **options)

    def _count_responses(self) -> int:
        return min(sum(event.name == ANSWER for event in self.events), MAX_RESPONSES)

    # ---------------------------------------------------------------- test cases

    @situation("the example's events reach the topic", requirement=1)
    def example(self) -> None:
        """Leave the partitions to the next case, because a wrong partitioner often places two accounts correctly."""
        self._must_store(EXAMPLE)

    @situation("each account's events follow its older ones", requirement=1)
    def partitions_and_order(self) -> None:
        events = self._events(2)
        self._must_be_in_order(events, self._must_store(events), if_duplicated="")

    @situation("the broker responds slowly", requirement=5)
    def slow_broker(self) -> None:
        """Delay the broker's response, without which the producer cannot know whether an event was stored."""
        events = self._events(2)
        request = self.wire.stop_at(lambda event: event.kind == "publish")
        response = self.wire.stop_at(lambda event: event.name == ANSWER)
        result = self.begin_call("send_events", events)
        if not self.happens(lambda: request.reached):  # The request may leave after the function has returned.
            self.value_of(result, "send_events")
            self.must(
                False,
                misconception={"never_flushes": self._has_left_messages()},
                sentence="`send_events` returned without sending any event to the broker",
                at=result.reply,
            )
        acks, *_ = request.event.words
        request.release()
        prefix = f"your producer sends with {acks}, so it does not wait for"
        self.must(
            acks != "acks=0",
            misconception="wants_no_answer",
            sentence=f"{prefix} any acknowledgement",
            expected="acks=all",
            got=acks,
            at=request.event,
        )
        self.must(
            acks == "acks=all",
            misconception="trusts_the_leader",
            sentence=f"{prefix} all in-sync replicas",
            expected="acks=all",
            got=acks,
            at=request.event,
        )
        returned_early = self.within(EARLY_RETURN_S, result.done)
        if not self.within(RETRY_WINDOW_S, result.done):
            is_patient = self.peer.ask("waits_without_limit")
            self.within(
                LONG_DELAY_S,
                lambda: result.done() or (is_patient.done() and not is_patient.exception() and is_patient.result()),
            )
        # A producer that retries on a new connection gets another response, and may then return.
        returned_early = returned_early or (result.done() and self._count_responses() <= 1)
        response.release()
        reported = self.value_of(result, "send_events")
        self.must(
            not returned_early,
            misconception={"never_flushes": self._has_left_messages()},
            sentence="`send_events` returned before the broker had acknowledged the events",
            at=result.reply,
        )
        self._must_match_log(events, reported, if_duplicated="", required=events)

    @situation("the events belong to many accounts", requirement=5)
    def many_accounts(self) -> None:
        accounts = self.inputs.several("accounts with unusual texts", self.accounts, len(UNUSUAL_TEXTS))
        events = self.inputs.interleaved("events", self._events(4), zip(accounts, UNUSUAL_TEXTS, strict=True))
        self._must_match_log(events, self.ask("send_events", events), required=events)

    @situation("the broker rejects an event that is too large", requirement=6)
    def oversized_event(self) -> None:
        """Allow events in the same batch or transaction to be rejected too, but require all others to be stored."""
        large_account, *_, other_account = sorted(self.accounts, key=self.partition_of.__getitem__)
        large_text = self.run.random.randbytes(2 * MAX_BATCH_BYTES).hex()  # No compression can make this fit.
        events = [
            (large_account, "hello"),
            (large_account, large_text),
            (other_account, "hello"),
            *self._events(1),
        ]
        if self._uses_transactions():
            # The client's commit can hang if another batch follows the rejected one, so the large event comes last.
            events.sort(key=lambda event: event[1] == large_text)
        reported = self.ask("send_events", events)
        self.worker.sync()
        is_transactional = self._uses_transactions()
        others = [
            (account, text)
            for account, text in events
            if self.partition_of[account] != self.partition_of[large_account]
        ]
        self._must_match_log(events, reported, required=[] if is_transactional else others)
        requests = [event.bodies[0] for event in self.said(self.worker, "publish")]
        was_rejected = any(len(request) > MAX_BATCH_BYTES for request in requests)
        if self.reached("the broker rejects an event", was_rejected) and not is_transactional:
            self._must_have_sent(events, requests)

    @situation("the connection breaks and an acknowledgement is lost", requirement=3)
    def lost_acknowledgement(self) -> None:
        """Drop the broker's response, so that the producer cannot know that its events were stored."""
        events = self._events(2)
        response = self.wire.stop_at(lambda event: event.name == ANSWER)
        result = self.begin_call("send_events", events)
        self.until(lambda: response.reached, what="your events to be sent")
        self.wire.note("check: the broker has stored the events, but its response is dropped")
        response.cut()
        self._must_match_log(events, self.value_of(result, "send_events"), if_omitted="never_retries")

    @production_case("an event is too large for the client")
    def event_exceeds_client_limit(self) -> None:
        events = self._events(1)
        result = self.attempt("send_with_huge_event", events)
        self.must(
            not result.exception(),
            misconception={"one_event_stops_the_rest": "MSG_SIZE_TOO_LARGE" in str(result.exception())},
            sentence=f"one oversized event among {len(events)} valid ones made `send_events` raise an exception",
            expected="the valid events are stored and returned",
            got=result.exception(),
            at=self.last_reply,
        )
        returned = result.result()
        self.must(
            [events[0][0], "x" * MAX_REPORTED_CHARS] not in (returned.value or ()),
            misconception="",
            sentence="`send_events` returned the oversized event as stored, although the client had rejected it",
            expected="only the valid events",
            got=returned,
            at=self.last_reply,
        )
        self._must_match_log(events, returned, required=events)

    @production_case("the producer's buffer is full")
    def full_buffer(self) -> None:
        self.ask("configure", SMALL_BUFFER)
        events = self._events(2)
        response = self.wire.stop_at(lambda event: event.name == ANSWER)
        result = self.begin_call("send_events", events)
        self.until(lambda: response.reached or result.done(), what="your events to be sent")
        response.release()
        self.until(result.done, what="send_events to return")
        self.must(
            not result.exception(),
            misconception={"full_buffer_stops_it": "BufferError" in str(result.exception())},
            sentence="`send_events` raised an exception when the events did not fit into the producer's buffer",
            expected="it waits until there is room",
            got=result.exception(),
            at=result.reply,
        )
        self._must_match_log(events, result.result(), required=events)

    # ---------------------------------------------------------------- comparing the log with the result

    def _events(self, per_account: int) -> list[tuple[str, str]]:
        """Return `per_account` new events for each account, shuffled so that sorting them would change their order."""
        self._show_partitions()
        accounts = self.accounts * per_account
        self.run.random.shuffle(accounts)
        return [self._event(account) for account in accounts]

    def _show_partitions(self) -> None:
        for partition in range(PARTITIONS):
            accounts = [account for account in self.accounts if self.partition_of[account] == partition]
            self.wire.show(
                f"check: partition {partition} has the older events of {', '.join(accounts) or 'no account'}"
            )

    def _event(self, account: str) -> tuple[str, str]:
        return account, f"event {self.run.random.randrange(10**12)}"

    def _has_left_messages(self) -> bool:
        """Return whether a producer still had messages in its buffer when the learner's function last used it."""
        return self.value_of(self.peer.ask("has_left_messages"), "has_left_messages")

    def _uses_transactions(self) -> bool:
        return any("in a transaction" in event.words for event in self.wire.events)

    def _must_have_sent(self, events: list[tuple[str, str]], requests: list[bytes]) -> None:
        """Require a record for every event, even in a rejected batch. Compression hides all but their number."""
        sent = sum(map(count_records, requests))
        self.must(
            sent >= len(events),
            misconception="",
            sentence=f"after one event was rejected, `send_events` never sent {len(events) - sent} of the other events",
            expected=f"{len(events)} events are sent",
            got=sent,
            at=" from send_events()",
        )

    def _records_of(self, events: list[tuple[str, str]]) -> list[LogRecord]:
        texts = {text for _, text in events}
        return [record for record in self.topic.records() if record.value in texts]

    def _must_store(self, events: list[tuple[str, str]]) -> list[LogRecord]:
        """Require that the learner's function stores all events, whichever it returns. Return their records."""
        self._must_be_list(self.ask("send_events", events))
        records = self._records_of(events)
        if len(records) < len(events):  # With acks=0, the events can arrive after the function has returned.
            self.happens(lambda: len(self._records_of(events)) >= len(events))
            records = self._records_of(events)
        self.must(
            self.last_sent("publish"),
            misconception={"never_flushes": self._has_left_messages()},
            sentence="`send_events` returned without sending any event to the broker",
            at=self.last_reply,
        )
        values = {record.value for record in records}
        for account, text in events:
            self.must(
                text in values,
                misconception="",
                sentence=f"`send_events` was given {(account, text)}, but no stored message has the value {text!r}",
                expected="a message for each event, with the text as its value",
                at=": Produce ",
            )
        return records

    def _must_be_in_order(
        self, events: list[tuple[str, str]], new_records: list[LogRecord], if_duplicated: str
    ) -> None:
        """Require that the events' records are in their accounts' partitions, in order and without duplicates."""
        owner = {text: account for account, text in events}
        account_at = {(self.partition_of[account], text): account for account, text in events}
        if misplaced := [record for record in new_records if (record.partition, record.value) not in account_at]:
            self._reject_misplaced(new_records, misplaced, owner)
        for account in self.accounts:
            log = [record.value for record in new_records if account_at[record.partition, record.value] == account]
            duplicate = next((text for text in log if log.count(text) > 1), "")
            self.must(
                not duplicate,
                misconception=if_duplicated,
                sentence=f"{duplicate!r} of {account} was stored {log.count(duplicate)} times",
                expected="each event once",
                got=", ".join(log),
                at=(": Produce ", f"partition={self.partition_of[account]} "),
                requirement=3,
            )
            order = [text for name, text in events if name == account and text in log]
            self.must(
                log == order,
                misconception="",
                sentence=f"the events of {account} were stored out of order",
                expected=", ".join(order),
                got=", ".join(log),
                at=(": Produce ", f"partition={self.partition_of[account]} "),
                requirement=2,
            )

    def _must_be_list(self, returned: Returned) -> None:
        self.must(
            returned.value is not None,
            misconception="",
            sentence=f"`send_events` returned {returned} instead of a list of (account, text) pairs",
            expected="a list of pairs",
            got=returned,
            at=" from send_events()",
            requirement=5,
        )

    def _must_match_log(
        self,
        events: list[tuple[str, str]],
        returned: Returned,
        required: Sequence[tuple[str, str]] = (),
        if_duplicated: str = "retries_without_idempotence",
        if_omitted: str = "",
    ) -> None:
        """Compare the events with the log and with the result of the learner's function.

        Args:
            events: The events that the function was given.
            returned: The events that it returned as stored.
            required: The events that it must have stored and returned.
            if_duplicated: The misconception to report if the log contains a duplicate.
            if_omitted: The misconception to report if a stored event was not returned.
        """
        self._must_be_list(returned)
        reported = returned.value
        new_records = self._records_of(events)
        self._must_be_in_order(events, new_records, if_duplicated)
        for pair in Counter(tuple(pair) for pair in reported) - Counter(events):
            self.must(
                pair not in events,
                misconception="",
                sentence=f"`send_events` returned the event {pair} {reported.count(list(pair))} times",
                expected="each event once",
                got=returned,
                at=" from send_events()",
                requirement=5,
            )
            self.must(
                False,
                misconception="",
                sentence="`send_events` returned an item that is not one of the given (account, text) pairs",
                expected=f"pairs such as {events[0]}",
                got=returned,
                at=" from send_events()",
                requirement=5,
            )
        stored = {(record.partition, record.value) for record in new_records}
        unstored = [
            f"{text[:20]} of {account}"
            for account, text in reported
            if (self.partition_of[account], text) not in stored
        ]
        sentence = f"{len(unstored)} of the {len(reported)} events that `send_events` returned are not in the log"
        misconceptions = {"ignores_delivery_reports": new_records and len(reported) == len(events)}
        self.must(
            not unstored,
            misconception=misconceptions,
            sentence=sentence,
            expected="only acknowledged events",
            got=", ".join(unstored[:3]),
            at=" from send_events()",
            requirement=5 if new_records else 1,
        )
        unreported = [
            (account, text)
            for account, text in events
            if (self.partition_of[account], text) in stored and [account, text] not in reported
        ]
        self.must(
            not unreported,
            misconception=if_omitted,
            sentence=f"{len(unreported)} events are in the log, but `send_events` did not return them",
            expected="every stored event is returned",
            got=returned,
            evidence=[f"missing: {unreported[:3]}"],
            at=" from send_events()",
            requirement=5,
        )
        missing = sum(list(event) not in reported for event in required)
        self.must(
            not missing,
            misconception="",
            sentence=(
                f"`send_events` did not return {missing} of {len(events)} events, although the broker would accept them"
            ),
            at=" from send_events()",
        )

    def _reject_misplaced(
        self, new_records: list[LogRecord], misplaced: list[LogRecord], owner: dict[str, str]
    ) -> None:
        """Reject events that went to the wrong partition, and name the cause if the evidence shows it."""
        account = owner[misplaced[0].value]
        hashed = [self.value_of(self.peer.ask("hashed", owner[record.value]), "hashed") for record in new_records]
        by_hash = any(list(rule) == [record.partition for record in new_records] for rule in zip(*hashed, strict=True))
        keys_used = {(owner[record.value], record.key) for record in new_records}
        keyless = not new_records[0].key or len(keys_used) > ACCOUNTS
        misconceptions = {"python_hash": by_hash, "random_key": keyless}
        sentence = (
            f"an event of {account} went to partition {misplaced[0].partition}, but the account's older events are in "
            f"partition {self.partition_of[account]}"
        )
        keys = ", ".join(sorted({repr(record.key) for record in misplaced})[:3])
        self.must(
            False,
            misconception=misconceptions,
            sentence=sentence,
            expected="one partition for each account",
            got=f"{len(misplaced)} events in the wrong partition, with keys such as {keys}",
            at=(": Produce ", f"partition={misplaced[0].partition} "),
            requirement=1,
        )
