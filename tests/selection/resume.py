"""Let an interrupted or failed `test --all` continue with the tests that have not passed yet.

Each pass is appended to a file in pytest's cache. The file's name is a hash of the code, the Python and the command's
arguments, so a pass never counts for other code. The pass of a test that reads the manual counts only for the same
manual. After a run that succeeds, the next one starts afresh unless the manual has changed.
"""

from __future__ import annotations

import hashlib
import sys
from collections.abc import Generator
from pathlib import Path
from typing import Any

import pytest

from tests.selection import digests
from tests.selection.sources import reads_manual

FINISHED = "finished"  # After a run that succeeds, the last line has this in place of a test's ID.
PASSED = pytest.StashKey[list[str]]()


def pytest_configure(config: pytest.Config) -> None:
    config.stash[PASSED] = getattr(config, "workerinput", {}).get("passed", [])
    is_main_process = not hasattr(config, "workerinput")
    if config.option.all and is_main_process and hasattr(config, "cache") and not config.option.collectonly:
        config.pluginmanager.register(Record(config))


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> Generator[None]:
    yield  # xdist first appends each test's group to its ID, which is the form that the reports have.
    passed = set(config.stash[PASSED])
    config.hook.pytest_deselected(items=[item for item in items if item.nodeid in passed])
    items[:] = [item for item in items if item.nodeid not in passed]


class Record:
    """The file of the tests that have passed, in all of their phases."""

    def __init__(self, config: pytest.Config) -> None:
        conditions = repr((digests.of_code(config.rootpath), sys.version, config.invocation_params.args))
        self._path = config.cache.mkdir("passed") / hashlib.sha256(conditions.encode()).hexdigest()[:16]
        self._path.touch()
        self._manual = digests.of_manual(config.rootpath)
        self._earlier = config.stash[PASSED] = self._valid_passes(config.rootpath)
        self._called: set[str] = set()
        self._has_succeeded = False

    def _valid_passes(self, root: Path) -> list[str]:
        lines = self._path.read_text("utf-8").splitlines()
        if lines[-1:] == [f"{self._manual} {FINISHED}"]:
            self._path.write_bytes(b"")
            return []
        passed = set()
        for line in lines:
            manual, _, nodeid = line.partition(" ")
            if manual == self._manual or not reads_manual(root / nodeid.partition("::")[0]):
                passed.add(nodeid)
        return sorted(passed - {FINISHED})

    def _append(self, entry: str) -> None:
        with self._path.open("a", encoding="utf-8") as file:
            file.write(f"{self._manual} {entry}\n")

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node: Any) -> None:
        node.workerinput["passed"] = self._earlier

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.passed and report.when == "call":
            self._called.add(report.nodeid)
        elif report.passed and report.when == "teardown" and report.nodeid in self._called:
            self._append(report.nodeid)

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if self._earlier and session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED:
            session.exitstatus = pytest.ExitCode.OK
        if session.exitstatus == pytest.ExitCode.OK:
            self._has_succeeded = True
            self._append(FINISHED)

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        if self._earlier:
            terminalreporter.line(f"Passed in an earlier run on the same code: {len(self._earlier)} more.")
        if not self._has_succeeded:
            terminalreporter.line("Repeat the command to continue with the tests that have not passed.")
