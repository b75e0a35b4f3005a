"""The check of exercise 05.1: events of many accounts, each account's in their order, and no word too much about them.

Which partition, and who confirms: https://kafka.apache.org/documentation/#producerconfigs.
"""

from __future__ import annotations

import functools
from collections import Counter
from collections.abc import Callable, Sequence
from typing import Any, TypeVar

from labsupport.checks.answer import Child
from labsupport.checks.kafka import LogRecord, Topic
from labsupport.checks.peer import Peer
from labsupport.checks.rpc import LEARNER, RpcStage, obey
from labsupport.checks.run import situation
from labsupport.checks.wire import ANSWER, JOINS

PARTITIONS = 3
ACCOUNTS = 12  # chance puts them all into the right partitions once in half a million times
MOST_ANSWERS = 4 * ACCOUNTS  # as many as there are events; who needs more sends again and again
LARGEST = 20_000  # bytes that the topic takes at once
MOMENT_S = 0.5  # in which whoever does not wait for an answer has returned
PATIENT_S = 2.5  # in which whoever gives up after a second has sent again

T = TypeVar("T")


def run_sender(given: Any, tell: Any, check: Peer, options: dict[str, Any], topic: str) -> None:
    """In the child: send events when told to, and say what Python's hash() does there with an account."""

    def send_events(events: list[list[str]]) -> list[list[str]]:
        kept = given.send_events(options, topic, [(account, text) for account, text in events])
        return [[part if isinstance(part, str) else repr(part) for part in pair] for pair in kept or ()]

    def hashed(account: str) -> list[int]:
        return [given.hash(account) % PARTITIONS, abs(given.hash(account)) % PARTITIONS]

    obey(tell, check, send_events, hashed)


class Sending(RpcStage):
    """Events that belong behind older ones of their accounts."""

    passed = "each account's events are in their order, once, and what was returned is in the log"

    def begin(self) -> None:
        self.topic = self._open.enter_context(Topic.of(self.run, PARTITIONS, max_message_bytes=str(LARGEST)))
        self.accounts = [f"account-{number}" for number in self.run.random.sample(range(1000, 10_000), ACCOUNTS)]
        self.topic.publish((account, "opened") for account in self.accounts)
        self.home = {str(record.key): record.partition for record in self.topic.records()}  # where an account belongs
        self.start(run_sender, options=self.topic.options(self.wire, LEARNER), topic=self.topic.name)

    def round_trip(self) -> None:
        self.topic.publish([("", "are you there?")])
        if any(event.name == JOINS for event in self.events):  # it reads the log, and may wait for its group
            self.topic.wait_for_groups()
            self.settles(self.topic.is_settled, "the group to share out the partitions")

    def until(self, condition: Callable[[], T], what: str, by: Child | None = None) -> T:
        """Each answer of the broker has our patience anew: one event after the other takes long on a busy machine."""
        for answers in range(MOST_ANSWERS):
            super().until(functools.partial(self._goes_on, condition, answers), what, by)
        return super().until(condition, what, by)

    def _goes_on(self, condition: Callable[[], object], answers: int) -> object:
        return condition() or sum(event.name == ANSWER for event in self.events) > answers

    # ---------------------------------------------------------------- the situations

    @situation("the broker takes a moment to answer")
    def slow(self) -> None:
        """Nothing is known of an event before that."""
        events = self._events(2)
        request = self.wire.stop_at(lambda event: event.kind == "publish")
        answer = self.wire.stop_at(lambda event: event.name == ANSWER)
        returned = self.peer.ask("send_events", events)
        if not self.happens(lambda: request.reached):  # perhaps after it has returned
            self.value_of(returned, "send_events")
            self.must(False, "never_flushes", "your function returned, and nothing had been sent")
        acks, *_ = request.event.words
        request.release()
        what = f"your producer sends with {acks}: "
        self.must(acks != "acks=0", "wants_no_answer", f"{what}it takes for kept what has only left", "acks=all", acks)
        self.must(acks == "acks=all", "trusts_the_leader", f"{what}the leader alone has to have it", "acks=all", acks)
        early = self.within(MOMENT_S, returned.done)
        self.within(PATIENT_S, returned.done)
        answer.release()
        kept = self.value_of(returned, "send_events")
        self.must(not early, "never_flushes", "your function returned before the broker had answered")
        self._must_be_true(events, kept, double="")

    @situation("events of many accounts")
    def many(self) -> None:
        events = self._events(4)
        self._must_be_true(events, self.ask("send_events", events), owed=events)

    @situation("the broker refuses an event")
    def refused(self) -> None:
        """What is sent in one packet with it is refused, too, and what is in one transaction; the others are not."""
        near, *_, far = sorted(self.accounts, key=self.home.__getitem__)
        events = [(near, "hello"), (near, "x" * 2 * LARGEST), (far, "hello"), *self._events(1)]
        kept = self.ask("send_events", events)
        together = any("in a transaction" in event.words for event in self.said(self.worker, "publish"))
        others = [(account, text) for account, text in events if self.home[account] != self.home[near]]
        self._must_be_true(events, kept, owed=[] if together else others)

    @situation("the connection breaks, and an answer is lost")
    def broken(self) -> None:
        """The broker has the events, and the producer cannot know."""
        events = self._events(2)
        answer = self.wire.stop_at(lambda event: event.name == ANSWER)
        returned = self.peer.ask("send_events", events)
        self.until(lambda: answer.reached, "your events to be sent")
        self.wire.note("check: the broker has the events; its answer never arrives")
        answer.cut()
        self._must_be_true(events, self.value_of(returned, "send_events"))

    # ---------------------------------------------------------------- what is in the log, and what is said of it

    def _events(self, each: int) -> list[tuple[str, str]]:
        """New events, so many of each account, mixed; whoever sorts them changes their order."""
        accounts = self.accounts * each
        self.run.random.shuffle(accounts)
        return [(account, f"event {self.run.random.randrange(10**12)}") for account in accounts]

    def _must_be_true(
        self,
        events: list[tuple[str, str]],
        kept: list[list[str]],
        owed: Sequence[tuple[str, str]] = (),
        double: str = "retries_without_idempotence",
    ) -> None:
        """Judge what the log has of these events, and what was returned of them.

        Args:
            events, kept: all that were to be sent, and what was returned.
            owed: those that have to be kept.
            double: the misconception that one proves which came twice.
        """
        owner = {text: account for account, text in events}
        places = {(self.home[account], text): account for account, text in events}
        records = self.topic.records()
        new = [record for record in records if record.value in owner]
        if astray := [record for record in new if (record.partition, record.value) not in places]:
            self._refuse_partitions(new, astray, owner)
        for account in self.accounts:
            log = [record.value for record in new if places[record.partition, record.value] == account]
            again = next((text for text in log if log.count(text) > 1), "")
            what = f"{again!r} of {account} is in the log {log.count(again)} times"
            self.must(not again, double, what, "each event once", ", ".join(log))
            order = [text for name, text in events if name == account and text in log]
            what = f"the events of {account} have changed places"
            self.must(log == order, "", what, ", ".join(order), ", ".join(log))
        for pair in Counter(tuple(pair) for pair in kept) - Counter(events):
            what = f"your function returned {pair} {kept.count(list(pair))} times"
            self.must(pair not in events, "", what, "each event once")
            what = "your function returned what is none of the events"
            self.must(False, "", what, ", ".join(events[0]), ", ".join(map(str, pair)))
        there = {(record.partition, record.value) for record in new}
        untrue = [f"{text[:20]} of {account}" for account, text in kept if (self.home[account], text) not in there]
        what = f"{len(untrue)} of the {len(kept)} events that your function returned are not in the log"
        names = {"ignores_delivery_reports": new and len(kept) == len(events)}
        seen = [] if new else [f"none of the texts is a value in the log; there is {records[-1]}"]
        self.must(not untrue, names, what, "what the broker has confirmed", ", ".join(untrue[:3]), *seen)
        missing = sum(list(event) not in kept for event in owed)
        self.must(not missing, "", f"{missing} of {len(events)} events were not returned, and nothing was in their way")

    def _refuse_partitions(self, new: list[LogRecord], astray: list[LogRecord], owner: dict[str, str]) -> None:
        """Some events are not behind the older ones of their accounts; this may have two reasons that have a name."""
        account = owner[astray[0].value]
        hashed = [self.value_of(self.peer.ask("hashed", owner[record.value]), "hashed") for record in new]
        by_hash = any(list(rule) == [record.partition for record in new] for rule in zip(*hashed, strict=True))
        keys_used = {(owner[record.value], record.key) for record in new}
        keyless = not new[0].key or len(keys_used) > ACCOUNTS
        names = {"python_hash": by_hash, "random_key": keyless}
        what = f"older events of {account} are in partition {self.home[account]}, and yours in {astray[0].partition}"
        keys = ", ".join(sorted({repr(record.key) for record in astray})[:3])
        self.must(False, names, what, "one partition for each account", f"{len(astray)} elsewhere, their keys: {keys}")
