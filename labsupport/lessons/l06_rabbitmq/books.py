"""The check of exercise 06.3: an audit finds the lost, repeated and late messages of a run.

As in Jepsen's analyses of queues, only a confirmed message can count as lost: https://jepsen.io/analyses.
"""

from __future__ import annotations

import random
import reprlib
from collections.abc import Mapping, Sequence
from typing import Any

from labsupport.checks.answer import Answer
from labsupport.checks.child import Tell
from labsupport.checks.run import Run

needs_servers = False

Sent = tuple[str, str, bool]  # The fields are the key, the message and whether it was confirmed.
Audit = Mapping[str, set[str]]

# Each entry lists the sent messages, the received messages, and the wrong audit that each misconception produces.
# The notation "a2?" stands for an unconfirmed message with the key "a".
RUNS: dict[str, tuple[str, str, dict[str, str]]] = {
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
    "no message arrives": ("a1 a2? b1", "", {}),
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


def run_audits(given: Any, tell: Tell, runs: list[Any]) -> list[dict[str, list[str]] | str]:
    """In the child process, return the learner's audit of each run, or its `repr` if it has the wrong form."""
    audits: list[dict[str, list[str]] | str] = []
    for sent, received in runs:
        audit = given.audit([(key, message, confirmed) for key, message, confirmed in sent], list(received))
        try:
            audits.append({name: sorted(map(str, set(audit[name]))) for name in REQUIREMENT_OF})
        except KeyError as missing:  # Naming the key lets a verdict point to a misspelled one.
            audits.append(f"{reprlib.repr(audit)} (KeyError: {missing})")
        except TypeError:
            audits.append(reprlib.repr(audit))
    return audits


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


def check(answer: Answer, run: Run) -> str:
    """Compare the learner's audit of each run with the correct one, and return the summary for a passing answer."""
    runs = {title: (_parse_sent(sent), received.split()) for title, (sent, received, _) in RUNS.items()}
    runs[RANDOM_RUN] = random_run(run.random)
    runs[OPAQUE] = (OPAQUE_SENT, OPAQUE_RECEIVED)
    run.requirement = 1
    with answer.start(run_audits, runs=list(runs.values())) as child:
        audits = dict(zip(runs, child.result(what="`audit` to return"), strict=True))
    for title in run.each(runs):
        sent, received = runs[title]
        messages = [_sent_for_display(*each) for each in sent]
        evidence = [f"sent: {' '.join(messages)}", f"received: {' '.join(received)}"]
        if isinstance(audits[title], str):
            run.reject(
                misconception="",
                summary="`audit` did not return a dictionary with three sets or lists of messages",
                expected='the keys "lost", "repeated" and "late", each with a set or a list',
                got=audits[title],
                evidence=evidence,
            )
        correct = correct_audit(sent, received)
        got = _summarize(audits[title])
        if got != _summarize(correct):
            mistakes = RUNS[title][2] if title in RUNS else {}
            misconception = next((name for name, summary in mistakes.items() if summary == got), "")
            anomaly = next(name for name in correct if correct[name] != set(audits[title][name]))
            run.reject(
                misconception=misconception,
                summary=_first_difference(anomaly, correct[anomaly], set(audits[title][anomaly])),
                requirement=REQUIREMENT_OF[anomaly],
                expected=_for_display(correct),
                got=_for_display(audits[title]),
                evidence=evidence,
            )
    return "`audit` found exactly the lost, repeated and late messages in every run"


def _first_difference(anomaly: str, correct: set[str], reported: set[str]) -> str:
    """Describe the first message that the learner's audit missed or reported wrongly."""
    if missed := correct - reported:
        return f"`audit` did not report {min(missed)} as {anomaly}"
    return f"`audit` wrongly reported {min(reported - correct)} as {anomaly}"


def _for_display(audit: Audit | Mapping[str, list[str]]) -> str:
    return "; ".join(f"{anomaly}: {', '.join(sorted(messages)) or 'none'}" for anomaly, messages in audit.items())


def _sent_for_display(key: str, message: str, confirmed: bool) -> str:
    """Describe a sent message, and name its key unless the message's name starts with it."""
    text = message if message.startswith(key) else f"{message} (key {key})"
    return text if confirmed else f"{text} (not confirmed)"


def _parse_sent(sent: str) -> list[Sent]:
    """Parse the notation of `RUNS`, such as "a1 a2? b1"."""
    return [(word[0], word.rstrip("?"), not word.endswith("?")) for word in sent.split()]


def _summarize(audit: Audit | Mapping[str, list[str]]) -> str:
    """Summarize an audit in the notation of `RUNS`, such as "repeated a2 late a2"."""
    return " ".join(f"{name} {' '.join(sorted(found))}" for name, found in audit.items() if found) or "nothing"
