"""Skip the tests that this machine cannot run, and end with what was not tested. `--no-skips` fails them instead."""

from __future__ import annotations

import collections
import os
from collections.abc import Generator
from typing import TypeVar

import pytest

from labsupport.services.install.pins import ProgramMissing

Report = TypeVar("Report", pytest.TestReport, pytest.CollectReport)


def pytest_runtest_setup(item: pytest.Item) -> None:
    if _is_for_another_user(item):
        pytest.skip("this applies to ordinary users, and the tests run as root")


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if call.excinfo and isinstance(call.excinfo.value, ProgramMissing):
        report.outcome = "skipped"
        report.longrepr = (str(item.path), 0, str(call.excinfo.value))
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
        terminalreporter.line(f"    {reason}")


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
