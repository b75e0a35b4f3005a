"""`python3 -m labsupport test` installs what its tier needs, runs pytest and returns pytest's exit status."""

from __future__ import annotations

import importlib.util
import re
import subprocess
from pathlib import Path

import nbformat
import pytest

from labsupport import cli, environment, services
from labsupport.environment import ROOT, programs
from labsupport.lessons import catalogue
from labsupport.services.commands import missing_parts, prefetch
from tests.selection import first_tier, missing_servers, tiers
from tests.support import suite
from tests.support.exercise_folders import folder_name
from tests.support.judging import default_answers, exercises_of, misconception


@pytest.fixture
def installed(monkeypatch):
    """Replace the installers with stubs, and return the set of what they were asked for."""
    names = set()
    monkeypatch.setattr(prefetch, "bring_all", lambda *more, **wanted: names.add("everything"))
    monkeypatch.setattr(prefetch, "still_missing", lambda *more, **wanted: set(more))
    monkeypatch.setattr(environment, "add", lambda *extras: names.update(extras))
    monkeypatch.setattr(programs, "bring", lambda wanted, insist: names.update(one.title for one in wanted))
    monkeypatch.setattr(missing_parts, "of_extras", list)
    monkeypatch.setattr(missing_servers, "is_missing", lambda pin: False)
    monkeypatch.setattr(missing_parts, "of_programs", lambda pins, packages: [])
    for kind in services.kinds():
        monkeypatch.setattr(kind, "fetch", lambda name=kind.__name__: names.add(name))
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


@pytest.mark.parametrize(("words", "install"), [([], "install_for_first_tier"), (["--second"], "install_everything")])
def test_a_tier_announces_its_size_once_before_it_installs_anything(installed, monkeypatch, capsys, words, install):
    def run_pytest(command, cwd, env):
        monkeypatch.setenv(suite.ANNOUNCED_VARIABLE, env[suite.ANNOUNCED_VARIABLE])
        getattr(suite, install)()

    before = []
    monkeypatch.setenv(suite.ANNOUNCED_VARIABLE, "")
    monkeypatch.setattr(suite.sizes, "recorded", lambda: {"dev": 200, "playwright": 20, "site": 30})
    monkeypatch.setattr(environment, "add", lambda *extras: before.append(capsys.readouterr().err))
    monkeypatch.setattr(subprocess, "call", run_pytest)
    suite.main(words)
    assert before[0] == f"Preparing the tests will store about {250 if words else 200} MB.\n"
    assert not any([*before[1:], capsys.readouterr().err])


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
        (["tests/view/in_jupyterlab/test_logs.py"], {"dev", "playwright", "Chromium"}),
    ],
)
def test_a_test_file_installs_only_what_it_imports(installed, words, expected):
    suite.install_for([ROOT / word for word in words])
    assert installed == expected


def test_the_first_tier_installs_only_the_tools_and_three_servers_without_java(installed):
    suite.install_for_first_tier()
    suite.install_for(tiers.paths_of(first_tier.WHOLE))
    assert installed == {"dev", "Nats", "RabbitMQ", "Redis"}


def test_the_first_tier_starts_no_server_that_would_install_itself():
    notebooks = [*map(catalogue.solved_notebook, catalogue.TOUR), catalogue.SOLUTIONS / f"{first_tier.LESSON}.ipynb"]
    code = [cell.source for path in notebooks for cell in nbformat.read(path, 4).cells if cell.cell_type == "code"]
    exercises = [catalogue.find(name.partition("-")[0]) for name in first_tier.ANSWERS]
    exercises += [one for each in (*catalogue.TOUR, catalogue.lesson(first_tier.LESSON[:2])) for one in each.exercises]
    files = [Path(importlib.util.find_spec(exercise.module).origin) for exercise in exercises]
    files += suite.files_in(tiers.paths_of(first_tier.WHOLE))
    code += [file.read_text("utf-8") for file in files]
    imports = re.findall(r"from labsupport[\w.]* import (\([^)]*|.*)", "\n".join(code))
    assert set(re.findall(r"\w+", " ".join(imports))) & services.SYSTEMS.keys() == set(first_tier.SERVERS)


def test_the_first_tier_has_a_right_and_a_wrong_answer_to_each_of_its_exercises():
    stored = {f"{folder_name(path)}-{path.stem}": path for path in default_answers()}
    judged = {(folder_name(stored[name]), misconception(stored[name]) is None) for name in first_tier.ANSWERS}
    assert judged == {(exercise, is_right) for exercise, _ in judged for is_right in (True, False)}


@pytest.mark.parametrize(
    ("words", "status", "is_reported"),
    [
        ([], 0, True),
        (["--no-skips"], 0, True),
        ([], 1, False),
        *(([word], 0, False) for word in ("--quick", "--second", "--all", "--part=1/2", "--collect-only")),
    ],
)
def test_only_a_whole_first_tier_that_passes_reports_that_the_course_works(runs, capsys, words, status, is_reported):
    runs[1].append(status)
    suite.main(words)
    assert capsys.readouterr().out.endswith("python3 -m labsupport test --second\n") is is_reported


def test_a_first_tier_without_one_of_its_servers_does_not_report_that_the_course_works(runs, monkeypatch, capsys):
    monkeypatch.setattr(missing_servers, "is_missing", lambda pin: pin.title == "RabbitMQ")
    assert suite.main([]) == 0
    assert capsys.readouterr().out == ""


@pytest.mark.parametrize(
    ("words", "status", "message"),
    [(["--help"], 0, "--changed REF"), (["--quick", "--all"], 2, "not allowed with"), (["--part", "0/3"], 2, "1 to N")],
)
def test_help_and_usage_errors_come_before_any_installation(monkeypatch, capsys, words, status, message):
    monkeypatch.setattr(environment, "enter", lambda argv: pytest.fail("the installer was started"))
    with pytest.raises(SystemExit, match=str(status)):
        cli.main(["test", *words])
    assert message in "".join(capsys.readouterr())


def test_the_two_tiers_have_a_right_and_a_wrong_answer_to_every_exercise():
    assert [path for path in default_answers() if not path.is_file()] == []
    judged = {(one.id, misconception(path) is None) for path in default_answers() for one in exercises_of(path)}
    exercises = [exercise.id for lesson in catalogue.lessons() for exercise in lesson.exercises]
    assert judged == {(exercise, is_right) for exercise in exercises for is_right in (True, False)}
