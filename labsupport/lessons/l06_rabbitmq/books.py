"""The check of exercise 06.3: what was published is compared with what arrived: lost, repeated, late.

That only a confirmed message can be lost is the rule by which Jepsen judges queues: https://jepsen.io/analyses.
"""

from __future__ import annotations

import random
from collections.abc import Mapping, Sequence
from typing import Any

from labsupport.checks.answer import Answer
from labsupport.checks.child import Tell
from labsupport.checks.run import Run

Sent = tuple[str, str, bool]  # key, message, and whether the broker has confirmed it
Books = Mapping[str, set[str]]

# Runs in short: of "a2?" the key is a, and it was not confirmed. Behind each, what somebody says of it who has a
# misconception, and nobody else does.
RUNS: dict[str, tuple[str, str, dict[str, str]]] = {
    "all is well": ("a1 a2 b1 a3", "a1 a2 b1 a3", {}),
    "one that was never confirmed does not come": ("a1 a2? a3", "a1 a3", {"unconfirmed_is_lost": "lost a2"}),
    "one is lost, and another one comes twice": (
        "a1 a2 a3",
        "a1 a1 a3",
        {"compares_counts": "repeated a1", "a_set_forgets_repeats": "lost a2"},
    ),
    "one comes again after the next": ("a1 a2 a3", "a1 a2 a3 a2", {"a_repeat_is_not_late": "repeated a2 late a2"}),
    "one comes three times": ("a1 a2", "a1 a2 a2 a2", {}),
    "nothing comes": ("a1 a2? b1", "", {}),
    "the last one comes first": ("a1 a2 a3", "a3 a1 a2", {"blames_who_was_early": "late a3"}),
    "two keys overtake each other": ("a1 b1 a2 b2", "b1 b2 a1 a2", {"order_across_keys": "late a1 a2"}),
    "one comes long after the others": ("a1 a2 a3 a4", "a2 a3 a4 a1", {"blames_who_was_early": "late a2 a3 a4"}),
    "one that was never confirmed comes late, and again": ("a1? a2", "a2 a1 a1", {}),
}
DRAWN = "chance decides on two hundred messages"


def right_books(sent: Sequence[Sent], received: Sequence[str]) -> Books:
    """What is to be said of a run: its first arrival decides whether a message is late."""
    first = {message: place for place, message in reversed(list(enumerate(received)))}
    earliest, late = dict[str, int](), set()  # of what was sent later with the same key, the first arrival of all
    for key, message, _ in reversed(sent):
        if message in first:
            if first[message] > earliest.get(key, len(received)):
                late.add(message)
            earliest[key] = min(first[message], earliest.get(key, len(received)))
    return {
        "lost": {message for _, message, confirmed in sent if confirmed and message not in first},
        "repeated": {message for message in first if received.count(message) > 1},
        "late": late,
    }


def run_audits(given: Any, tell: Tell, runs: list[Any]) -> list[dict[str, list[str]]]:
    """In the child: what the learner's function says of each run."""
    said = []
    for sent, received in runs:
        books = given.audit([(key, message, confirmed) for key, message, confirmed in sent], list(received))
        said.append({name: sorted(map(str, set(books[name]))) for name in ("lost", "repeated", "late")})
    return said


def drawn(random: random.Random) -> tuple[list[Sent], list[str]]:
    """A run in which all of it happens."""
    sent = [(key := random.choice("abc"), f"{key}{number}", random.random() < 0.9) for number in range(200)]
    came = [(place + random.choice([0, 0, 0, random.uniform(0, 5)]), each[1]) for place, each in enumerate(sent)]
    came = [each for each in came if random.random() < 0.95]
    came += [(at + random.uniform(0, 10), message) for at, message in came if random.random() < 0.1]
    return sent, [message for _, message in sorted(came)]


def check(answer: Answer, run: Run) -> str:
    runs = {title: (_written_out(sent), received.split()) for title, (sent, received, _) in RUNS.items()}
    runs[DRAWN] = drawn(run.random)
    with answer.start(run_audits, runs=list(runs.values())) as child:
        said = dict(zip(runs, child.result(what="audit to return"), strict=True))
    for title in run.each(runs):
        sent, received = runs[title]
        wanted, got = _in_words(right_books(sent, received)), _in_words(said[title])
        if wanted != got:
            mistakes = RUNS[title][2] if title in RUNS else {}
            name = next((name for name, words in mistakes.items() if words == got), "")
            messages = [message if confirmed else f"{message} (not confirmed)" for _, message, confirmed in sent]
            evidence = [f"sent: {' '.join(messages)}", f"received: {' '.join(received)}"]
            run.reject(name, f"the books are wrong where {title}", expected=wanted, got=got, evidence=evidence)
    return "lost, repeated and late were right in each run"


def _written_out(sent: str) -> list[Sent]:
    return [(word[0], word.rstrip("?"), not word.endswith("?")) for word in sent.split()]


def _in_words(books: Books | Mapping[str, list[str]]) -> str:
    return " ".join(f"{name} {' '.join(sorted(found))}" for name, found in books.items() if found) or "nothing"
