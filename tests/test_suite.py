"""`python3 -m labsupport test` forwards its arguments to pytest and returns pytest's exit status."""

from __future__ import annotations

import subprocess

import pytest

from labsupport.environment import ROOT
from labsupport.services import prefetch
from tests import suite


@pytest.fixture
def runs(monkeypatch):
    """Replace pytest with a stub. Return the list of its calls' arguments and the queue of its exit statuses."""
    calls, statuses = [], []

    def call(command, cwd, env):
        calls.append([word.replace(f"{ROOT}/", "") for word in command[3:]])
        return statuses.pop(0) if statuses else 0

    monkeypatch.setattr(subprocess, "call", call)
    monkeypatch.setattr(prefetch, "bring_all", lambda *more, **wanted: None)
    return calls, statuses


def test_the_suite_runs_on_all_cores_and_returns_pytests_exit_status(runs):
    calls, statuses = runs
    statuses += [0, 1]
    assert [suite.main([]), suite.main([])] == [0, 1]
    assert calls == [[*suite.OPTIONS, "-m", "not long"]] * 2
    assert calls[0][:2] == ["-n", "auto"]


def test_long_tests_run_when_selected_by_marker_or_path(runs):
    calls, _statuses = runs
    suite.main(["-m", "long"])
    suite.main([str(ROOT / "tests" / "services")])
    assert calls[0][-2:] == ["-m", "long"]  # pytest uses the last of several -m options.
    assert "-m" not in calls[1]


def test_path_arguments_are_resolved_against_the_current_directory(runs, monkeypatch):
    calls, _statuses = runs
    monkeypatch.chdir(ROOT / "tests")
    suite.main(["-k", "environment", "test_cli.py"])
    suite.main(["test_cli.py::test_help_needs_no_environment", "-x"])
    assert [call[len(suite.OPTIONS) :] for call in calls] == [
        ["-k", "environment", "tests/test_cli.py"],
        ["tests/test_cli.py::test_help_needs_no_environment", "-x"],
    ]
