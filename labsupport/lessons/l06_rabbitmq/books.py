"""The check of exercise 06.3: an audit finds the lost, repeated and late messages of a run.

As in Jepsen's analyses of queues, only a confirmed message can count as lost: https://jepsen.io/analyses.
"""

from __future__ import annotations

import functools
import random
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from labsupport.checks.run import situation
from labsupport.checks.stage import Stage
from labsupport.observe.child import Tell
from labsupport.observe.child.returned import Returned, as_text, capture

Sent = tuple[str, str, bool]  # The fields are the key, the message and whether it was confirmed.
Audit = Mapping[str, set[str]]

EXAMPLE = "the example has one lost message"
NO_ARRIVAL = "no message arrives"
# Each entry lists the sent messages, the received messages, and the wrong audit that each misconception produces.
# The notation "a2?" stands for an unconfirmed message with the key "a".
RUNS: dict[str, tuple[str, str, dict[str, str]]] = {
    EXAMPLE: ("a1 a2 b1 b2?", "a2 a1 a2", {"unconfirmed_is_lost": "lost b1 b2", "compares_counts": "nothing"}),
    "all messages arrive in order": ("a1 a2 b1 a3", "a1 a2 b1 a3", {}),
    "an unconfirmed message does not arrive": ("a1 a2? a3", "a1 a3", {"unconfirmed_is_lost": "lost a2"}),
    "one message is lost and another is duplicated": (
        "a1 a2 a3",
        "a1 a1 a3",
        {"compares_counts": "repeated a1", "a_set_forgets_repeats": "lost a2"},
    ),
    "a duplicate arrives after a later message": (
        "a1 a2 a3",
        "a1 a2 a3 a2",
        {"a_repeat_is_not_late": "repeated a2 late a2"},
    ),
    "a message arrives three times": ("a1 a2", "a1 a2 a2 a2", {}),
    NO_ARRIVAL: ("a1 a2? b1", "", {}),
    "the last message arrives first": ("a1 a2 a3", "a3 a1 a2", {"blames_who_was_early": "late a3"}),
    "messages with different keys overtake each other": (
        "a1 b1 a2 b2",
        "b1 b2 a1 a2",
        {"order_across_keys": "late a1 a2"},
    ),
    "the first message arrives last": ("a1 a2 a3 a4", "a2 a3 a4 a1", {"blames_who_was_early": "late a2 a3 a4"}),
    "an unconfirmed message arrives late and twice": ("a1? a2", "a2 a1 a1", {}),
}
REQUIREMENT_OF = {"lost": 2, "repeated": 3, "late": 4}
RANDOM_RUN = "200 messages are randomly lost, duplicated and reordered"
OPAQUE = "the names of the messages reveal neither their keys nor their order"
OPAQUE_SENT = [("a", "m5", True), ("b", "m2", True), ("a", "m3", True), ("b", "m1", True), ("a", "m4", True)]
OPAQUE_RECEIVED = ["m3", "m4", "m2", "m5", "m1"]  # Only m5 is late.


def correct_audit(sent: Sequence[Sent], received: Sequence[str]) -> Audit:
    """Return the correct audit of a run. Only a message's first arrival determines whether it is late."""
    first_arrival = {message: position for position, message in reversed(list(enumerate(received)))}
    earliest: dict[str, int] = {}  # For each key, this is the earliest arrival among the messages sent later.
    late = set()
    for key, message, _ in reversed(sent):
        if message in first_arrival:
            if first_arrival[message] > earliest.get(key, len(received)):
                late.add(message)
            earliest[key] = min(first_arrival[message], earliest.get(key, len(received)))
    return {
        "lost": {message for _, message, confirmed in sent if confirmed and message not in first_arrival},
        "repeated": {message for message in first_arrival if received.count(message) > 1},
        "late": late,
    }


def run_audits(given: Any, tell: Tell, runs: list[Any], raising: int | None = None) -> list[Returned | None]:
    """In the child process, return the learner's audit of each run.

    An exception gives None, so that it fails only its own test case. It propagates in the run with the index `raising`.
    """
    audits: list[Returned | None] = []
    for index, (sent, received) in enumerate(runs):
        try:
            audit = given.audit([(key, message, confirmed) for key, message, confirmed in sent], list(received))
        except Exception:
            if index == raising:
                raise
            audits.append(None)
            continue
        audits.append(capture(audit, _comparable))
    return audits


def _comparable(audit: Any) -> dict[str, list[str]] | str:
    """Return an audit's messages by anomaly. If it has the wrong form, return a remark about that, which may be ""."""
    try:
        return {name: sorted(map(as_text, set(audit[name]))) for name in REQUIREMENT_OF}
    except KeyError as missing:  # Naming the key lets a verdict point to a misspelled one.
        return f" (KeyError: {missing})"
    except TypeError:
        return ""


def random_run(random: random.Random) -> tuple[list[Sent], list[str]]:
    """Generate a random run with lost, repeated and late messages."""
    sent = []
    for number in range(200):
        key = random.choice("abc")
        is_confirmed = random.random() < 0.9
        sent.append((key, f"{key}{number}", is_confirmed))
    # Delay a quarter of the messages, then lose 5% of all messages, and then duplicate 10% of the rest.
    arrivals = [
        (position + random.choice([0, 0, 0, random.uniform(0, 5)]), each[1]) for position, each in enumerate(sent)
    ]
    arrivals = [arrival for arrival in arrivals if random.random() < 0.95]
    arrivals += [(at + random.uniform(0, 10), message) for at, message in arrivals if random.random() < 0.1]
    return sent, [message for _, message in sorted(arrivals)]


def _case(title: str, up_to: str) -> Callable[..., None]:
    """Return a test case that compares the audits of one run, ignoring the anomalies that come after `up_to`."""

    @situation(title, requirement=REQUIREMENT_OF[up_to])
    def case(self: Audits) -> None:
        self.compare(title, up_to)

    return case


class Audits(Stage):
    """The test cases of exercise 06.3. Each stage compares one more kind of anomaly."""

    passed = "`audit` found exactly the lost, repeated and late messages in every run"
    needs_servers = False

    example = _case(EXAMPLE, "lost")
    in_order = _case("all messages arrive in order", "lost")
    unconfirmed = _case("an unconfirmed message does not arrive", "lost")
    no_arrival = _case(NO_ARRIVAL, "lost")
    lost_and_duplicated = _case("one message is lost and another is duplicated", "repeated")
    three_times = _case("a message arrives three times", "repeated")
    late_duplicate = _case("a duplicate arrives after a later message", "late")
    last_first = _case("the last message arrives first", "late")
    different_keys = _case("messages with different keys overtake each other", "late")
    first_last = _case("the first message arrives last", "late")
    unconfirmed_and_late = _case("an unconfirmed message arrives late and twice", "late")
    random_faults = _case(RANDOM_RUN, "late")
    opaque_names = _case(OPAQUE, "late")

    @situation("the runs of the earlier stages are audited completely", requirement=4)
    def all_anomalies(self) -> None:
        for title in RUNS:
            self.compare(title, "late")

    def begin(self) -> None:
        self.runs = {title: (_parse_sent(sent), received.split()) for title, (sent, received, _) in RUNS.items()}
        self.runs[RANDOM_RUN] = random_run(self.run.random)
        self.runs[OPAQUE] = (OPAQUE_SENT, OPAQUE_RECEIVED)

    @functools.cached_property
    def audits(self) -> dict[str, Any]:
        """Return the learner's audit of each run. One process serves all test cases."""
        return self.call_audit()

    def call_audit(self, raising: int | None = None) -> dict[str, Any]:
        with self.launch("audit", run_audits, runs=list(self.runs.values()), raising=raising) as child:
            return dict(zip(self.runs, child.result(what="`audit` to return"), strict=True))

    def compare(self, title: str, up_to: str) -> None:
        """Require that the learner's audit of a run is correct in the anomaly `up_to` and in those before it."""
        sent, received = self.runs[title]
        returned = self.audits[title] or self.call_audit(raising=list(self.runs).index(title))[title]
        audit = returned.value
        messages = [_sent_for_display(*each) for each in sent]
        evidence = [f"sent: {' '.join(messages)}", f"received: {' '.join(received)}"]
        self.must(
            isinstance(audit, dict),
            misconception="",
            sentence="`audit` did not return a dictionary with three sets or lists of messages",
            expected='the keys "lost", "repeated" and "late", each with a set or a list',
            got=f"{returned}{audit or ''}",
            evidence=evidence,
            requirement=1,
        )
        got = {name: set(audit[name]) for name, number in REQUIREMENT_OF.items() if number <= REQUIREMENT_OF[up_to]}
        correct = {name: found for name, found in correct_audit(sent, received).items() if name in got}
        if anomaly := next((name for name in correct if correct[name] != got[name]), ""):
            self.run.reject(
                misconception=self.diagnose(title, got),
                summary=_first_difference(anomaly, correct[anomaly], got[anomaly]),
                requirement=REQUIREMENT_OF[anomaly],
                expected=_for_display(correct),
                got=returned,
                evidence=evidence,
            )

    def diagnose(self, title: str, got: Audit) -> str:
        """Return the misconception that produces the wrong audit `got` of a run, or "" if there is none."""
        mistakes = RUNS[title][2] if title in RUNS else {}
        name = next((name for name, summary in mistakes.items() if summary == _summarize(got)), "")
        # A duplicate explains a missed loss only if the audit finds the losses of a run without duplicates.
        without_duplicates = self.audits[NO_ARRIVAL] and self.audits[NO_ARRIVAL].value
        finds_losses = isinstance(without_duplicates, dict) and without_duplicates["lost"]
        return "" if name == "compares_counts" and not finds_losses else name


def _first_difference(anomaly: str, correct: set[str], reported: set[str]) -> str:
    """Describe the first message that the learner's audit missed or reported wrongly."""
    if missed := correct - reported:
        return f"`audit` did not report {min(missed)} as {anomaly}"
    return f"`audit` wrongly reported {min(reported - correct)} as {anomaly}"


def _for_display(audit: Audit) -> str:
    return "; ".join(f"{anomaly}: {', '.join(sorted(messages)) or 'none'}" for anomaly, messages in audit.items())


def _sent_for_display(key: str, message: str, confirmed: bool) -> str:
    """Describe a sent message, and name its key unless the message's name starts with it."""
    text = message if message.startswith(key) else f"{message} (key {key})"
    return text if confirmed else f"{text} (not confirmed)"


def _parse_sent(sent: str) -> list[Sent]:
    """Parse the notation of `RUNS`, such as "a1 a2? b1"."""
    return [(word[0], word.rstrip("?"), not word.endswith("?")) for word in sent.split()]


def _summarize(audit: Audit) -> str:
    """Summarize an audit in the notation of `RUNS`, such as "repeated a2 late a2"."""
    return " ".join(f"{name} {' '.join(sorted(found))}" for name, found in audit.items() if found) or "nothing"
