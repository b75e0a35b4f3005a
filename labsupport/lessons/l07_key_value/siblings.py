"""The check of exercise 07.3: which version of a value has seen which, and which ones nobody has put together yet.

Vector clocks and siblings as in G. DeCandia and others, *Dynamo: Amazon's Highly Available Key-value Store*, SOSP 2007,
section 4.4.
"""

from __future__ import annotations

import random
from collections.abc import Sequence
from typing import Any

from labsupport.checks.answer import Answer
from labsupport.checks.child import Tell
from labsupport.checks.run import Run

Clock = dict[str, int]
Version = tuple[Clock, str]

# In short: "A2B1:x" is the value x with a clock of two writes by A and one by B. Behind each case stands what comes out
# of it for somebody who has a misconception, and for nobody else; "|" is an "or".
WRITES: dict[str, tuple[str, dict[str, str]]] = {
    "B writes after reading x": ("A2:x", {"forgets_what_it_saw": "B1:new", "does_not_count_its_write": "A2:new"}),
    "B writes after reading two siblings": (
        "A2B1:x A1B4:y",
        {"sees_one_sibling_only": "A2B2:new|A1B5:new", "adds_clocks_up": "A3B6:new"},
    ),
    "B writes without having read anything": ("", {}),
}
MERGES: dict[str, tuple[str, str, dict[str, str]]] = {
    "a newer version comes": ("A1:x", "A1B1:y", {"keeps_what_was_seen": "A1:x A1B1:y"}),
    "an older version comes late": ("A2B1:y", "A1:x", {"last_to_arrive_wins": "A1:x"}),
    "the same version comes again": ("A1B1:x", "B1A1:x", {"repeats_a_version": "A1B1:x A1B1:x"}),
    "a sibling comes": ("A1:x", "B1:y", {"drops_a_sibling": "A1:x|B1:y"}),
    "a sibling comes that says the same": ("A1:x", "B1:x", {}),
    "one of the two has a longer history": ("A5:x", "A1B1:y", {"compares_sums": "A5:x"}),
    "a client has put two siblings together": ("A1:x B1:y", "A1B1C1:z", {}),
    "one of two siblings is replaced": ("A1:x B1:y", "A2:z", {"replaces_all_or_nothing": "A1:x A2:z B1:y"}),
}
DRAWN = "a hundred merges, drawn"


def newest(versions: Sequence[Version]) -> list[Version]:
    """Those that no other one has seen, each once."""
    found: list[Version] = []
    for clock, value in versions:
        if not any(_covers(kept, clock) for kept, _ in found):
            found = [(kept, old) for kept, old in found if not _covers(clock, kept)] + [(clock, value)]
    return found


def _covers(one: Clock, other: Clock) -> bool:
    """Whether a clock has seen all that the other one has."""
    return all(one.get(writer, 0) >= count for writer, count in other.items())


def written(seen: Sequence[Version], writer: str) -> Version:
    """What a writer makes of a new value after it has read these versions."""
    clock = {name: max(each.get(name, 0) for each, _ in seen) for each, _ in seen for name in each}
    return clock | {writer: clock.get(writer, 0) + 1}, "new"


def run_versions(given: Any, tell: Tell, writes: list[Any], merges: list[Any]) -> list[list[Any]]:
    """In the child: what the learner's functions return, and whether they changed the clocks that they were given."""
    said = []
    for lists in [*([seen] for seen in writes), *merges]:
        handed = [[(dict(clock), value) for clock, value in versions] for versions in lists]
        clocks = [clock for versions in handed for clock, _ in versions]  # a function may drop them from a list
        made = [given.write(*handed, "B", "new")] if len(lists) == 1 else given.merge(*handed)
        spoiled = clocks != [clock for versions in lists for clock, _ in versions]
        said.append([spoiled, list(made)])
    return said


def check(answer: Answer, run: Run) -> str:
    seen = [_read(text) for text, _ in WRITES.values()]
    merged = [(_read(mine), _read(theirs)) for mine, theirs, _ in MERGES.values()]
    merged += [(newest(_draw(run.random)) if turn else [], newest(_draw(run.random))) for turn in range(100)]
    with answer.start(run_versions, writes=seen, merges=merged) as child:
        said = child.result(what="write and merge to return")
    cases = [  # of each its title, what it is given, what comes out of it, and what by misconceptions
        (title, f"seen: {_shown(versions)}", _shown([written(versions, "B")]), mistakes)
        for versions, (title, (_, mistakes)) in zip(seen, WRITES.items(), strict=True)
    ]
    titles = {title: mistakes for title, (_, _, mistakes) in MERGES.items()} | {DRAWN: {}}
    for (mine, theirs), title in zip(merged, [*titles, *[DRAWN] * len(merged)], strict=False):
        given = f"merged: {_shown(mine)} with {_shown(theirs)}"
        cases.append((title, given, _shown(newest([*mine, *theirs])), titles[title]))
    for title in run.each(title for title, *_ in cases):
        for (its_title, given, wanted, mistakes), (spoiled, versions) in zip(cases, said, strict=True):
            if its_title != title:
                continue
            if spoiled:
                what = f"{title}: your code changed a clock that it was given, and somebody still keeps that version"
                run.reject("", what, expected="a new clock", got="the old one, changed", evidence=[given])
            if (got := _shown(versions)) != wanted:
                name = next((name for name, words in mistakes.items() if got in words.split("|")), "")
                what = f"{title}: the wrong versions are left"
                run.reject(name, what, expected=wanted, got=got, evidence=[given])
    return "what was seen is replaced, and what nobody has seen is kept beside it"


def _draw(random: random.Random) -> list[Version]:
    clocks = [{name: random.randrange(1, 4) for name in random.sample("ABC", random.randrange(1, 4))} for _ in range(3)]
    return [(clock, "".join(f"{name}{clock[name]}" for name in sorted(clock)).lower()) for clock in clocks]


def _read(text: str) -> list[Version]:
    parts = [word.partition(":") for word in text.split()]
    return [({clock[at]: int(clock[at + 1]) for at in range(0, len(clock), 2)}, value) for clock, _, value in parts]


def _shown(versions: Sequence[Any]) -> str:
    if any(not isinstance(one, tuple | list) or len(one) != 2 or not isinstance(one[0], dict) for one in versions):
        return f"{versions}, and a version is a pair of a clock and a value"
    texts = ["".join(f"{who}{clock[who]}" for who in sorted(clock) if clock[who]) + f":{it}" for clock, it in versions]
    return " ".join(sorted(texts)) or "nothing"
