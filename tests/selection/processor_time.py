"""Report the processor time of each test, including that of the servers, kernels and other processes that it starts.

The operating system adds a child's time to its parent's only if the parent waits for it, and tests often kill whole
process groups. So the main process samples each worker's descendants, and adds up the increases. A killed group then
loses at most one interval. A shared fixture is charged to the test that first uses it.
"""

from __future__ import annotations

import collections
import contextlib
import os
import threading
import time
from collections.abc import Generator

import psutil
import pytest

SAMPLE_INTERVAL_S = 2.0
# A sample takes milliseconds, so a test phase that is shorter than this gets none of its own.
SHORT_PHASE_S = 0.1
TESTS_SHOWN = 10
FOLDER_DEPTH = 2  # A folder is "tests/NAME", with everything below it.


def pytest_configure(config: pytest.Config) -> None:
    config.pluginmanager.register(OwnTime())
    if not hasattr(config, "workerinput") and hasattr(config, "cache"):
        config.pluginmanager.register(Totals())


class OwnTime:
    """Adds to each report the ID of the process that ran the test, and the processor time that it used itself."""

    def pytest_runtest_logstart(self) -> None:
        self._before = time.process_time()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        now = time.process_time()
        report.own_time = (os.getpid(), now - self._before)
        self._before = now
        return report


class Descendants:
    """Accumulates the processor time of one process's descendants."""

    def __init__(self, pid: int) -> None:
        self._pid = pid
        self._lock = threading.RLock()
        self._latest_s = 0.0
        self._unclaimed_s = 0.0

    def sample(self) -> None:
        with self._lock, contextlib.suppress(psutil.Error):
            # A scan misses a child that is reaped after its parent's times were read. Its time would return in the
            # next sample and count twice, so a decrease is believed only if further scans confirm it.
            total_s = self._scan()
            if total_s < self._latest_s:
                total_s = max(self._scan(), self._scan())
            self._unclaimed_s += max(0.0, total_s - self._latest_s)
            self._latest_s = total_s

    def _scan(self) -> float:
        root = psutil.Process(self._pid)
        descendants = root.children(recursive=True)
        times = root.cpu_times()
        total_s = times.children_user + times.children_system
        for process in descendants:
            with contextlib.suppress(psutil.Error):
                times = process.cpu_times()
                total_s += times.user + times.system + times.children_user + times.children_system
        return total_s

    def claim(self) -> float:
        """Return the seconds that were used since the previous call."""
        with self._lock:
            self.sample()
            seconds = self._unclaimed_s
            self._unclaimed_s = 0.0
        return seconds


class Totals:
    """Adds up each test's time, prints the folders' totals and the costliest tests, and writes a table of all."""

    def __init__(self) -> None:
        self._seconds: collections.Counter[str] = collections.Counter()
        self._workers: dict[int, Descendants] = {}
        self._finished = threading.Event()
        threading.Thread(target=self._keep_sampling, name="processor-time", daemon=True).start()

    def _keep_sampling(self) -> None:
        while not self._finished.wait(SAMPLE_INTERVAL_S):
            for descendants in list(self._workers.values()):
                descendants.sample()

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if not hasattr(report, "own_time"):  # The worker has crashed.
            return
        pid, seconds = report.own_time
        descendants = self._workers.setdefault(pid, Descendants(pid))
        if report.duration >= SHORT_PHASE_S:
            seconds += descendants.claim()
        self._seconds[f"{report.location[0]}::{report.location[2]}"] += seconds

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
        self._finished.set()
        if not self._seconds:
            return
        rows = [f"{seconds:7.2f}\t{test}" for test, seconds in self._seconds.most_common()]
        lines = rows[:TESTS_SHOWN]
        with contextlib.suppress(OSError):  # The checkout may be read-only.
            table = config.cache.mkdir("times") / "tests.tsv"
            table.write_text("\n".join(rows) + "\n", "utf-8")
            lines.append(f"The time of every test is in {os.path.relpath(table)}")
        option = config.option
        # A newcomer runs the first tier, and wants to know only whether it has passed.
        is_selection = option.changed or option.keyword or option.file_or_dir
        if option.quick or option.second or option.all or option.no_skips or is_selection:
            terminalreporter.section(f"{self._seconds.total():.0f} s of processor time, by folder")
            terminalreporter.line("\n".join(self._folders()))
            terminalreporter.section("the costliest tests")
            terminalreporter.line("\n".join(lines))

    def _folders(self) -> list[str]:
        """Return a line for each folder of tests, with the costliest first."""
        seconds: collections.Counter[str] = collections.Counter()
        counts: collections.Counter[str] = collections.Counter()
        for test, used_s in self._seconds.items():
            folder = "/".join(test.partition("::")[0].split("/")[:-1][:FOLDER_DEPTH])
            seconds[folder] += used_s
            counts[folder] += 1
        return [f"{used_s:7.0f} s {counts[folder]:6} tests  {folder}/" for folder, used_s in seconds.most_common()]
