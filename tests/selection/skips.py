"""Skip the tests that this machine cannot run, and end with what was not tested. `--no-skips` fails them instead.

No test needs a guard for its servers. It is skipped if its failure quotes the course's error that a server could not
be installed, and that server is indeed missing.
"""

from __future__ import annotations

import collections
import os
import textwrap
import traceback
from collections.abc import Generator
from typing import TypeVar

import pytest

from labsupport.services.install.pins import ProgramMissing
from tests.selection import missing_servers

Report = TypeVar("Report", pytest.TestReport, pytest.CollectReport)


def pytest_runtest_setup(item: pytest.Item) -> None:
    if _is_for_another_user(item):
        pytest.skip("this applies to ordinary users, and the tests run as root")


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if report.failed and call.excinfo and (reason := _not_installed(item, call.excinfo.value)):
        report.outcome = "skipped"
        report.longrepr = (str(item.path), 0, reason)
    # No single run can be both root's and an ordinary user's.
    return report if _is_for_another_user(item) else _with_skip_refused(report, item.config)


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(
    collector: pytest.Collector,
) -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    return _with_skip_refused((yield), collector.config)


@pytest.hookimpl(trylast=True)
def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    files_by_reason: dict[str, collections.Counter[str]] = collections.defaultdict(collections.Counter)
    for report in terminalreporter.stats.get("skipped", []):
        files_by_reason[_reason(report)][report.nodeid.partition("::")[0]] += 1
    if files_by_reason:
        terminalreporter.section("not tested on this machine")
    for reason, files in files_by_reason.items():
        terminalreporter.line(", ".join(f"{count} in {file}" for file, count in sorted(files.items())))
        terminalreporter.line(textwrap.indent(reason, "    "))


def pytest_unconfigure(config: pytest.Config) -> None:
    """Name the notebooks that will not work, below pytest's own last line."""
    reporter = config.pluginmanager.get_plugin("terminalreporter")
    if reporter is None or hasattr(config, "workerinput"):
        return
    reasons = "\n".join(map(_reason, reporter.stats.get("skipped", [])))
    if reasons and (missing := missing_servers.reported_in(reasons)):
        reporter.line(missing_servers.consequence(missing), yellow=True)


def _not_installed(item: pytest.Item, error: BaseException) -> str:
    """Return the course's explanation if a test has failed because a program could not be installed, or else ""."""
    if isinstance(error, ProgramMissing):  # This also covers a server's command-line tool.
        return str(error)
    # The traceback is left out, because it quotes the test's source.
    text = "".join(traceback.format_exception_only(error))
    if not missing_servers.reported_in(text):
        return ""
    if monkeypatch := getattr(item, "funcargs", {}).get("monkeypatch"):
        monkeypatch.undo()  # A test of the error itself only pretends that the server is missing.
    return "\n".join(missing_servers.reported_in(text).values())


def _is_for_another_user(item: pytest.Item) -> bool:
    return os.geteuid() == 0 and item.get_closest_marker("not_as_root") is not None


def _with_skip_refused(report: Report, config: pytest.Config) -> Report:
    if report.skipped and config.option.no_skips and not hasattr(report, "wasxfail"):
        report.longrepr = f"--no-skips requires this test, but it cannot run here: {_reason(report)}"
        report.outcome = "failed"
    return report


def _reason(report: Report) -> str:
    _file, _line, reason = report.longrepr
    return reason.removeprefix("Skipped: ")
