"""The check of exercise 07.3: vector clocks decide which versions are replaced and which are kept as siblings.

The rules follow G. DeCandia and others, *Dynamo: Amazon's Highly Available Key-value Store*, SOSP 2007, section 4.4.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from labsupport.checks.run import situation
from labsupport.checks.stage import Stage
from labsupport.observe.child import Tell
from labsupport.observe.child.returned import Returned, capture, capture_items

Clock = dict[str, int]
Version = tuple[Clock, str]


class Case(NamedTuple):
    """One call of the learner's `write` or `merge`, and the result that it must return.

    Attributes:
        title: The title of the test case. The random calls share a title.
        function: "write" or "merge".
        arguments: The arguments of the call.
        description: The call as a verdict shows it.
        result: The correct result.
        expected: That result as `_format_versions` writes it.
        mistakes: Maps a misconception to the wrong results that identify it, separated by "|".
    """

    title: str
    function: str
    arguments: list[Any]
    description: str
    result: Version | list[Version]
    expected: str
    mistakes: dict[str, str]


# In these tables, "A2B1:x" is the value x with the clock {"A": 2, "B": 1}. Each title maps to the inputs of the call
# and to the `mistakes` of its `Case`.
WRITES: dict[str, tuple[str, dict[str, str]]] = {
    "writer B has read one version": ("A2:x", {"forgets_what_it_saw": "B1:new", "does_not_count_its_write": "A2:new"}),
    "writer B has read two siblings": (
        "A2B1:x A1B4:y",
        {"sees_one_sibling_only": "A2B2:new|A1B5:new", "adds_clocks_up": "A3B6:new"},
    ),
    "writer B has read nothing": ("", {}),
    "writer B has read siblings from different writers": (
        "A1:x C1:y",
        {"leaves_out_a_writer": "A1B1:new|B1C1:new|B1:new"},
    ),
}
MERGES: dict[str, tuple[str, str, dict[str, str]]] = {
    "a newer version arrives": ("A1:x", "A1B1:y", {"keeps_what_was_seen": "A1:x A1B1:y"}),
    "an older version arrives late": ("A2B1:y", "A1:x", {"last_to_arrive_wins": "A1:x"}),
    "a duplicate version arrives": ("A1B1:x", "B1A1:x", {"repeats_a_version": "A1B1:x A1B1:x"}),
    "a concurrent version arrives": ("A1:x", "B1:y", {"drops_a_sibling": "A1:x|B1:y"}),
    "a concurrent version has the same value": ("A1:x", "B1:x", {}),
    "one sibling has a longer history": ("A5:x", "A1B1:y", {"compares_sums": "A5:x"}),
    "a new version replaces both siblings": ("A1:x B1:y", "A1B1C1:z", {}),
    "a new version replaces one of two siblings": ("A1:x B1:y", "A2:z", {"replaces_all_or_nothing": "A1:x A2:z B1:y"}),
}
RANDOM_MERGES = "100 random merges"
DISJOINT_MERGES = "random merges without duplicates"
EXAMPLE = "Ann and Bob write their carts"
MALFORMED = "each version must be a pair of a clock and a value"
RANDOM_WRITES = "100 random writes"


def newest(versions: Sequence[Version]) -> list[Version]:
    """Return the versions that no other version replaces, without duplicates."""
    siblings: list[Version] = []
    for clock, value in versions:
        if not any(_descends_from(sibling_clock, clock) for sibling_clock, _ in siblings):
            siblings = [
                (sibling_clock, sibling_value)
                for sibling_clock, sibling_value in siblings
                if not _descends_from(clock, sibling_clock)
            ]
            siblings.append((clock, value))
    return siblings


def _descends_from(one: Clock, other: Clock) -> bool:
    """Return whether the clock `one` descends from the clock `other`."""
    return all(one.get(writer, 0) >= count for writer, count in other.items())


def new_version(seen: Sequence[Version], writer: str, value: str) -> Version:
    """Return the version that a writer creates after reading these versions."""
    merged: Clock = {}
    for clock, _ in seen:
        for name, count in clock.items():
            merged[name] = max(merged.get(name, 0), count)
    merged[writer] = merged.get(writer, 0) + 1
    return merged, value


def run_versions(given: Any, tell: Tell, function: str, calls: list[Any]) -> list[list[Any]]:
    """In the child process, call `write` or `merge`. Return whether each call modified its clocks, and its versions."""
    results: list[list[Any]] = []
    written = []
    for call in calls:
        originals = call[:1] if function == "write" else call
        copies = [[(dict(clock), value) for clock, value in versions] for versions in originals]
        clocks = [clock for versions in copies for clock, _ in versions]  # The lists themselves may change.
        if function == "write":
            written.append(given.write(*copies, *call[1:]))
            returned = _capture_version(written[-1])
        else:
            returned = capture_items(given.merge(*copies))
        modified_input = clocks != [clock for versions in originals for clock, _ in versions]
        results.append([modified_input, returned])
    # A replica stores each version, so it must still be correct after the later writes.
    for result, version in zip(results, written, strict=False):
        _, first = result
        latest = _capture_version(version)
        if latest.text != first.text:
            result[1] = Returned(latest.value, f"{first}, which later calls changed to {latest}")
    return results


def _capture_version(version: object) -> Returned:
    return capture(version, lambda version: [version])


def _compares(function: str, title: str, requirement: int) -> Callable[..., None]:
    """Return a test case that compares the results of the calls with this title with the correct ones."""

    @situation(title, requirement=requirement)
    def compare(self: SiblingsCheck) -> None:
        for case, (_, returned) in self.results_of(function):
            if case.title == title:
                got = _format_versions(returned.value)
                self.must(
                    got == case.expected,
                    misconception={name: got in results.split("|") for name, results in case.mistakes.items()},
                    sentence=f"your function returned {returned} instead of {case.result}",
                    expected=case.result,
                    got=returned,
                    evidence=[case.description, MALFORMED] if got == MALFORMED else [case.description],
                    requirement=_broken_requirement(case, got),
                )

    return compare


class SiblingsCheck(Stage):
    """Call the learner's `write` and `merge` with fixed and random versions."""

    needs_servers = False
    passed = "newer versions replaced older ones, and concurrent versions were kept as siblings"

    def begin(self) -> None:
        self.cases = _generate_cases(self.run.random)
        self.results: dict[str, list[tuple[Case, Any]]] = {}

    def results_of(self, function: str) -> list[tuple[Case, Any]]:
        """Return each call of a function with its result. The first use makes all these calls in one process."""
        if function not in self.results:
            cases = [case for case in self.cases if case.function == function]
            with self.answer.start(run_versions, function=function, calls=[case.arguments for case in cases]) as child:
                self.results[function] = list(zip(cases, child.result(what=f"`{function}` to return"), strict=True))
        return self.results[function]

    example = _compares("write", EXAMPLE, requirement=1)
    one_version = _compares("write", "writer B has read one version", requirement=1)
    two_siblings = _compares("write", "writer B has read two siblings", requirement=1)
    first_write = _compares("write", "writer B has read nothing", requirement=1)
    different_writers = _compares("write", "writer B has read siblings from different writers", requirement=1)
    random_writes = _compares("write", RANDOM_WRITES, requirement=1)
    newer_version = _compares("merge", "a newer version arrives", requirement=2)
    older_version = _compares("merge", "an older version arrives late", requirement=2)
    concurrent_version = _compares("merge", "a concurrent version arrives", requirement=2)
    same_value = _compares("merge", "a concurrent version has the same value", requirement=2)
    longer_history = _compares("merge", "one sibling has a longer history", requirement=2)
    replaces_both = _compares("merge", "a new version replaces both siblings", requirement=2)
    replaces_one = _compares("merge", "a new version replaces one of two siblings", requirement=2)
    disjoint_merges = _compares("merge", DISJOINT_MERGES, requirement=2)
    duplicate_version = _compares("merge", "a duplicate version arrives", requirement=3)
    random_merges = _compares("merge", RANDOM_MERGES, requirement=2)

    @situation("no call modifies its clocks", requirement=4)
    def unchanged_clocks(self) -> None:
        for case, (modified_input, _) in self.results_of("write") + self.results_of("merge"):
            self.must(
                not modified_input,
                misconception="",
                sentence="your function modified one of its input clocks, which still belongs to a stored version",
                expected="unchanged input clocks",
                got="a modified clock",
                evidence=[case.description],
            )


def _broken_requirement(case: Case, got: str) -> int:
    """Return the number of the requirement that the wrong result `got` breaks."""
    if case.function == "write":
        return 1
    return 3 if set(got.split()) == set(case.expected.split()) else 2


def _generate_cases(random: random.Random) -> list[Case]:
    """Return the calls of the statement's example, those from the tables and the random ones."""
    milk = ({"ann": 1}, "milk")
    cases = [
        _write_case(EXAMPLE, [], {"does_not_count_its_write": ":milk"}, "ann", "milk"),
        _write_case(EXAMPLE, [milk], {"forgets_what_it_saw": "bob1:milk, tea"}, "bob", "milk, tea"),
    ]
    cases += [_write_case(title, _parse_versions(seen), mistakes) for title, (seen, mistakes) in WRITES.items()]
    for title, (mine, theirs, mistakes) in MERGES.items():
        cases.append(_merge_case(title, _parse_versions(mine), _parse_versions(theirs), mistakes))
    for index in range(100):
        # The first random merge starts from a replica that has no versions.
        local = newest(_random_versions(random)) if index else []
        remote = newest(_random_versions(random))
        cases.append(_merge_case(RANDOM_MERGES, local, remote, mistakes={}))
        if not any(version in local for version in remote):
            cases.append(_merge_case(DISJOINT_MERGES, local, remote, mistakes={}))
    cases += [_write_case(RANDOM_WRITES, _random_siblings(random), mistakes={}) for _ in range(100)]
    return cases


def _write_case(
    title: str, seen: list[Version], mistakes: dict[str, str], writer: str = "B", value: str = "new"
) -> Case:
    return Case(
        title=title,
        function="write",
        arguments=[seen, writer, value],
        description=f"the call was write({seen}, {writer!r}, {value!r})",
        result=new_version(seen, writer, value),
        expected=_format_versions([new_version(seen, writer, value)]),
        mistakes=mistakes,
    )


def _merge_case(title: str, mine: list[Version], theirs: list[Version], mistakes: dict[str, str]) -> Case:
    return Case(
        title=title,
        function="merge",
        arguments=[mine, theirs],
        description=f"the call was merge({mine}, {theirs})",
        result=newest([*mine, *theirs]),
        expected=_format_versions(newest([*mine, *theirs])),
        mistakes=mistakes,
    )


def _random_siblings(random: random.Random) -> list[Version]:
    """Generate up to five concurrent versions whose clocks have different writers and counters of up to two digits."""
    versions = []
    for value in "vwxyz":
        writers = random.sample("ABCDE", random.randrange(1, 4))
        versions.append(({writer: random.randrange(1, 13) for writer in writers}, value))
    return newest(versions)


def _random_versions(random: random.Random) -> list[Version]:
    """Generate three versions. Each value is derived from its clock, so equal clocks have equal values."""
    versions = []
    for _ in range(3):
        writers = random.sample("ABC", random.randrange(1, 4))
        clock = {writer: random.randrange(1, 4) for writer in writers}
        versions.append((clock, _format_clock(clock).lower()))
    return versions


def _parse_versions(text: str) -> list[Version]:
    """Parse versions such as "A2B1:x A1B4:y", in which each writer is one letter and each counter one digit."""
    versions = []
    for word in text.split():
        counters, _, value = word.partition(":")
        clock = {writer: int(count) for writer, count in zip(counters[::2], counters[1::2], strict=True)}
        versions.append((clock, value))
    return versions


def _format_versions(versions: Sequence[Any] | None) -> str:
    """Format versions in sorted order, so that equal sets of versions give equal strings."""
    if versions is None or not all(map(_is_version, versions)):
        return MALFORMED
    return " ".join(sorted(f"{_format_clock(clock)}:{value}" for clock, value in versions)) or "nothing"


def _format_clock(clock: Clock) -> str:
    return "".join(f"{writer}{clock[writer]}" for writer in sorted(clock) if clock[writer])


def _is_version(candidate: Any) -> bool:
    return isinstance(candidate, tuple | list) and len(candidate) == 2 and isinstance(candidate[0], dict)
