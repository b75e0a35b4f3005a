"""Test how many grading processes the pool starts, and that it replaces a failed one."""

from __future__ import annotations

import os
import signal

import psutil
import pytest

from labsupport.instructor.grading import grade
from labsupport.instructor.grading.execution import pool
from tests.grading.classes import WAITING, graded, options, outcomes, sandboxed
from tests.grading.test_grade import hand_in


@pytest.mark.long
@pytest.mark.parametrize(("busy_percent", "jobs", "most"), [(0.0, 0, 4), (100.0, 0, 1), (0.0, 2, 2), (0.0, 6, 5)])
def test_more_processes_start_only_while_the_cores_are_idle(busy_percent, jobs, most, tmp_path, monkeypatch):
    begun = []
    begin = pool.GradingProcess.__init__
    monkeypatch.setattr(pool.GradingProcess, "__init__", lambda self: begun.append(self) or begin(self))
    monkeypatch.setattr(pool.capacity, "cores", lambda: 1)
    monkeypatch.setattr(pool, "PROCESS_MEMORY_MB", 1)
    monkeypatch.setattr(pool, "MAX_PROCESSES_PER_IDLE_CORE", 4)
    monkeypatch.setattr(pool, "POLL_INTERVAL_S", 0.01)
    monkeypatch.setattr(psutil, "cpu_percent", lambda: busy_percent)
    hand_in(tmp_path / "in", dict.fromkeys(("ann", "bob", "cy", "dan", "eve"), WAITING))
    found = graded([tmp_path / "in"], tmp_path / "out", jobs=jobs, only=("99.4",))
    assert [outcomes(learner) for learner in found.learners] == [{"99.4": "pass"}] * 5
    assert len(begun) == most


def test_a_process_whose_sandbox_was_killed_is_replaced(tmp_path):
    """This simulates the kernel's out-of-memory killer."""
    hand_in(tmp_path / "in", dict.fromkeys(("ann", "bob", "cy"), WAITING))
    ended = []

    def end_it(done: int, of: int) -> None:
        if done == 1:
            ended.extend(
                pid
                for pid in sandboxed()
                if "labsupport.instructor.grading.execution.worker" in psutil.Process(pid).parent().cmdline()
            )
            for pid in ended:
                os.kill(pid, signal.SIGKILL)

    found = grade.grade([str(tmp_path / "in")], tmp_path / "out", options(jobs=1, only=("99.4",)), end_it)
    assert len(ended) == 1
    assert [outcomes(learner) for learner in found.learners] == [{"99.4": "pass"}] * 3


@pytest.mark.long
def test_a_process_saves_bytecode_for_the_others_even_if_the_shell_turns_that_off(tmp_path, monkeypatch):
    monkeypatch.setenv("PYTHONDONTWRITEBYTECODE", "1")
    monkeypatch.setenv("PYTHONPYCACHEPREFIX", str(tmp_path / "bytecode"))
    hand_in(tmp_path / "in", {"ann": WAITING})
    graded([tmp_path / "in"], tmp_path / "out", jobs=1, only=("99.4",))
    assert list((tmp_path / "bytecode").rglob("server_pool.*.pyc"))


def test_free_memory_limits_the_number_of_processes(monkeypatch):
    monkeypatch.setattr(psutil, "virtual_memory", lambda: type("Memory", (), {"available": 2800 * 2**20}))
    monkeypatch.setattr(pool.capacity, "cores", lambda: 16)
    assert pool.at_once() == 3
