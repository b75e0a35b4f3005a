"""Let `test --all` run a sample of the long tests, and report the others. The two tiers are never sampled.

The long tests of a file form a *pool*, of which one runs. sample_sizes.txt defines other pools and sizes.
Of the tests that are marked `covers(SUBJECT)`, at least one runs for each subject.
"""

from __future__ import annotations

import collections
import functools
import hashlib
import os
from collections.abc import Generator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from tests.selection import digests
from tests.selection.tiers import Tier, tier_of

SEED_RANGE = 100_000
FILES_SHOWN = 10
IS_SAMPLED = pytest.StashKey[bool]()


class Candidate(NamedTuple):
    """A collected test, with the subject of its `covers` marker, or ""."""

    nodeid: str
    is_long: bool
    subject: str = ""

    @classmethod
    def of(cls, item: pytest.Item) -> Candidate:
        marker = item.get_closest_marker("covers")
        return cls(item.nodeid, tier_of(item) is Tier.LONG, marker.args[0] if marker else "")


def sample(tests: Sequence[Candidate], seed: int) -> set[Candidate]:
    """Return the tests that run with a seed."""
    chosen = {test for test in tests if not test.is_long}
    pools = collections.defaultdict(list)
    subjects = collections.defaultdict(list)
    for test in tests:
        subjects[test.subject].append(test)
        if test.is_long:
            pools[_pool_of(test)].append(test)
    for name, pool in pools.items():
        chosen |= _draw(pool, _size_of(name, len(pool), seed), seed)
    for subject, covering in subjects.items():
        if subject and chosen.isdisjoint(covering):
            chosen |= _draw(covering, 1, seed)
    return chosen


@functools.cache
def sizes() -> dict[str, str]:
    """Return the size of each prefix in sample_sizes.txt: a number, "all" or "turn"."""
    lines = Path(__file__).with_name("sample_sizes.txt").read_text("utf-8").splitlines()
    rows = [line.split() for line in lines if line and not line.startswith("#")]
    return {prefix: size for size, prefix in rows}


def _size_of(pool: str, total: int, seed: int) -> int:
    size = sizes().get(pool, "1")
    if size == "turn":
        turns = [prefix for prefix in sizes() if sizes()[prefix] == "turn"]
        return total if pool == turns[seed % len(turns)] else 0
    return total if size == "all" else int(size)


def _pool_of(test: Candidate) -> str:
    name = test.nodeid.removeprefix("tests/")
    return max(filter(name.startswith, sizes()), key=len, default=name.partition("::")[0])


def _draw(pool: Sequence[Candidate], size: int, seed: int) -> set[Candidate]:
    """Return a window of the shuffled pool. The next seed gets the next window, so that every test has its turn."""
    shuffled = sorted(pool, key=lambda test: hashlib.sha256(test.nodeid.encode()).digest())
    return {shuffled[(seed * size + offset) % len(pool)] for offset in range(size)}


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_cmdline_main(config: pytest.Config) -> Generator[None, int, int]:
    """Decide before plugin.py drops the path `tests`, with which `--all` runs everything."""
    option = config.option
    config.stash[IS_SAMPLED] = not option.help and option.all and not (option.file_or_dir or option.keyword)
    return (yield)


def pytest_configure(config: pytest.Config) -> None:
    if config.stash.get(IS_SAMPLED, False):
        config.pluginmanager.register(Sampler(config))


class Sampler:
    """Applies the same sample in each of pytest's processes, and reports it in the main one."""

    def __init__(self, config: pytest.Config) -> None:
        self._seed = getattr(config, "workerinput", {}).get("seed", config.option.seed)
        if self._seed is None:  # A resumed run, and each `--part` on its own machine, must get the same sample.
            self._seed = int(digests.of_code(config.rootpath), 16) % SEED_RANGE
        self._left_out: list[str] = []

    def pytest_report_header(self) -> str:
        return f"sample of the long tests: --seed {self._seed}"

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node: Any) -> None:
        node.workerinput["seed"] = self._seed

    @pytest.hookimpl(wrapper=True)
    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Item]) -> Generator[None]:
        """Draw before `--part`, `-m` and earlier passes remove tests, so that they cannot change the sample."""
        chosen = {test.nodeid for test in sample([Candidate.of(item) for item in items], self._seed)}
        left_out = [item for item in items if item.nodeid not in chosen]
        config.hook.pytest_deselected(items=left_out)
        items[:] = [item for item in items if item.nodeid in chosen]
        self._left_out = [item.nodeid for item in left_out]
        if hasattr(config, "workeroutput"):
            config.workeroutput["not_sampled"] = self._left_out
        yield

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: Any) -> None:
        self._left_out = getattr(node, "workeroutput", {}).get("not_sampled", self._left_out)

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
        if not self._left_out or hasattr(config, "workerinput"):
            return
        terminalreporter.section(f"--seed {self._seed} left out {len(self._left_out)} long tests")
        files = collections.Counter(nodeid.partition("::")[0] for nodeid in self._left_out)
        for file, count in files.most_common(FILES_SHOWN):
            terminalreporter.line(f"{count:7}\t{file}")
        if hasattr(config, "cache"):
            table = config.cache.mkdir("sample") / "left_out.txt"
            table.write_text("\n".join(self._left_out) + "\n", "utf-8")
            terminalreporter.line(f"The whole list is in {os.path.relpath(table)}")
        terminalreporter.line(f"--seed {self._seed + 1} draws the next sample, and a path runs all of its tests.")
