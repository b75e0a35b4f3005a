"""Test that an `OwnedProcess` signals its whole process group, and never another process that reuses its PID."""

from __future__ import annotations

import os
import signal
import subprocess

import psutil
import pytest

from labsupport.processes import reaper
from labsupport.processes.owned import OwnedProcess
from tests.services.owners import until

FAMILY = ["/bin/sh", "-c", "sleep 600 & echo $!; wait"]


@pytest.fixture
def family():
    """Yield a process and the PID of its child."""
    process = OwnedProcess(FAMILY, stdout=subprocess.PIPE)
    yield process, int(process.stdout.readline())
    process.end()
    process.stdout.close()


def test_end_also_kills_the_child_processes(family):
    process, child = family
    process.end()
    assert process.returncode == -signal.SIGKILL
    until(lambda: not psutil.pid_exists(child))


def test_children_can_be_killed_after_the_group_leader_has_exited(family):
    process, child = family
    os.kill(process.pid, signal.SIGKILL)
    process.wait()
    assert psutil.pid_exists(child)  # Confirm that the child has outlived its parent.
    process.kill()
    until(lambda: not psutil.pid_exists(child))


def test_pause_and_resume_apply_to_the_child_processes(family):
    process, child = family
    process.pause()
    until(lambda: psutil.Process(child).status() == psutil.STATUS_STOPPED)
    process.resume()
    until(lambda: psutil.Process(child).status() == psutil.STATUS_SLEEPING)


def test_a_process_that_reuses_the_pid_is_not_signaled(monkeypatch):
    process = OwnedProcess(["/bin/sh", "-c", ":"])
    process.wait()
    sent = []
    monkeypatch.setattr(os, "killpg", lambda *signal: sent.append(signal))
    monkeypatch.setattr(reaper, "start_time", lambda pid: 12345)
    process.kill()
    assert sent == []
