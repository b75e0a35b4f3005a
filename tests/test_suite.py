"""`python3 -m labsupport test` installs what its tier needs, runs pytest and returns pytest's exit status."""

from __future__ import annotations

import subprocess

import pytest

from labsupport import cli, environment
from labsupport.environment import ROOT, programs
from labsupport.lessons import catalogue
from labsupport.services.commands import prefetch
from tests import suite
from tests.judging import default_answers, exercises_of, misconception
from tests.selection import quick


@pytest.fixture
def installed(monkeypatch):
    """Replace the installers with stubs, and return the set of what they were asked for."""
    names = set()
    monkeypatch.setattr(prefetch, "bring_all", lambda *more, **wanted: names.add("everything"))
    monkeypatch.setattr(prefetch, "still_missing", lambda *more, **wanted: set(more))
    monkeypatch.setattr(environment, "add", lambda *extras: names.update(extras))
    monkeypatch.setattr(programs, "bring", lambda wanted, insist: names.update(one.title for one in wanted))
    return names


@pytest.fixture
def runs(monkeypatch, installed):
    """Replace pytest with a stub. Return the list of its calls' arguments and the queue of its exit statuses."""
    calls, statuses = [], []

    def call(command, cwd, env):
        calls.append([word.replace(f"{ROOT}/", "") for word in command[3:]])
        return statuses.pop(0) if statuses else 0

    monkeypatch.setattr(subprocess, "call", call)
    return calls, statuses


def test_the_suite_runs_on_all_cores_and_returns_pytests_exit_status(runs):
    calls, statuses = runs
    statuses += [0, 1]
    assert [suite.main([]), suite.main([])] == [0, 1]
    assert calls == [suite.OPTIONS] * 2
    assert calls[0][:2] == ["-n", "auto"]


@pytest.mark.parametrize(("words", "install"), [([], "install_for_default_tier"), (["--second"], "install_everything")])
def test_a_tier_announces_its_size_once_before_it_installs_anything(installed, monkeypatch, capsys, words, install):
    def run_pytest(command, cwd, env):
        monkeypatch.setenv(suite.ANNOUNCED_VARIABLE, env[suite.ANNOUNCED_VARIABLE])
        getattr(suite, install)()

    before = []
    monkeypatch.setenv(suite.ANNOUNCED_VARIABLE, "")
    monkeypatch.setattr(suite.sizes, "recorded", lambda: {"dev": 200, "site": 50})
    monkeypatch.setattr(environment, "add", lambda *extras: before.append(capsys.readouterr().err))
    monkeypatch.setattr(subprocess, "call", run_pytest)
    suite.main(words)
    assert before == [f"Preparing the tests will store about {250 if words else 200} MB.\n"]
    assert capsys.readouterr().err == ""


def test_path_arguments_are_resolved_against_the_current_directory(runs, monkeypatch):
    calls, _statuses = runs
    monkeypatch.chdir(ROOT / "tests")
    suite.main(["-k", "environment", "cli/test_cli.py"])
    suite.main(["cli/test_cli.py::test_help_needs_no_environment", "-x"])
    assert [call[len(suite.OPTIONS) :] for call in calls] == [
        ["-k", "environment", "tests/cli/test_cli.py"],
        ["tests/cli/test_cli.py::test_help_needs_no_environment", "-x"],
    ]


@pytest.mark.parametrize("words", [["--all", "--part", "2/3"], ["--changed", "HEAD"]], ids=" ".join)
def test_the_choice_of_tier_reaches_pytest(runs, words):
    suite.main(words)
    assert runs[0] == [[*suite.OPTIONS, *words]]


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ([], {"dev"}),
        (["tests/node/test_history.py"], {"dev"}),
        (["tests/services/test_zookeeper.py"], {"dev", "zookeeper"}),
        (["tests/view/in_jupyterlab/test_logs.py"], {"dev", "Chromium"}),
    ],
)
def test_a_test_file_installs_only_what_it_imports(installed, words, expected):
    suite.install_for([ROOT / word for word in words])
    assert installed == expected


def test_the_quick_tier_has_the_linters_and_installs_no_server_or_browser(runs, installed):
    suite.install_for(quick.quick_files())
    assert ROOT / "tests/test_tidy.py" in quick.quick_files()
    assert installed.isdisjoint({"everything", "Chromium", "site", "spark"})
    assert [pattern for pattern in quick.PATTERNS if not any((ROOT / "tests").glob(pattern))] == []


@pytest.mark.parametrize(
    ("words", "status", "message"),
    [(["--help"], 0, "--changed REF"), (["--quick", "--all"], 2, "not allowed with"), (["--part", "0/3"], 2, "1 to N")],
)
def test_help_and_usage_errors_come_before_any_installation(monkeypatch, capsys, words, status, message):
    monkeypatch.setattr(environment, "enter", lambda argv: pytest.fail("the installer was started"))
    with pytest.raises(SystemExit, match=str(status)):
        cli.main(["test", *words])
    assert message in "".join(capsys.readouterr())


def test_the_default_tier_has_a_right_and_a_wrong_answer_to_every_exercise():
    assert [path for path in default_answers() if not path.is_file()] == []
    judged = {(one.id, misconception(path) is None) for path in default_answers() for one in exercises_of(path)}
    exercises = [exercise.id for lesson in catalogue.lessons() for exercise in lesson.exercises]
    assert judged == {(exercise, is_right) for exercise in exercises for is_right in (True, False)}
