"""Let an interrupted or failed `test --all` continue with the tests that have not passed yet.

Each pass is appended to a file in pytest's cache. The file's name is a hash of the repository's files, the Python and
the command's arguments, so a pass never counts for other code. A run that succeeds removes its file.
"""

from __future__ import annotations

import hashlib
import sys
from collections.abc import Generator
from pathlib import Path
from typing import Any

import pytest

from labsupport import build
from labsupport.files import is_visible

FOLDERS = ("docs", "labsupport", "lessons", "solutions", "tests")
TOP_LEVEL_FILES = (
    "README.md",
    "Dockerfile",
    "docker-compose.yml",
    "pyproject.toml",
    "pytest_labsupport.py",
    "requirements.txt",
)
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
        conditions = repr((_digest(config.rootpath), sys.version, config.invocation_params.args))
        self._path = config.cache.mkdir("passed") / hashlib.sha256(conditions.encode()).hexdigest()[:16]
        self._path.touch()
        self._earlier = config.stash[PASSED] = self._path.read_text("utf-8").splitlines()
        self._called: set[str] = set()

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node: Any) -> None:
        node.workerinput["passed"] = self._earlier

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.passed and report.when == "call":
            self._called.add(report.nodeid)
        elif report.passed and report.when == "teardown" and report.nodeid in self._called:
            with self._path.open("a", encoding="utf-8") as file:
                file.write(f"{report.nodeid}\n")

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if self._earlier and session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED:
            session.exitstatus = pytest.ExitCode.OK
        if session.exitstatus == pytest.ExitCode.OK:
            self._path.unlink(missing_ok=True)

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        if self._earlier:
            terminalreporter.line(f"Passed in an earlier run on the same files: {len(self._earlier)} more.")
        if self._path.exists():
            terminalreporter.line("Repeat the command to continue with the tests that have not passed.")


def _digest(root: Path) -> str:
    paths = [path for folder in FOLDERS for path in (root / folder).rglob("*")]
    paths += [root / name for name in TOP_LEVEL_FILES]
    return build.digest({str(path): path for path in paths if path.is_file() and is_visible(path.relative_to(root))})
