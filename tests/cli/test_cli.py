"""Every command returns an exit status that a script can use, and explains why when it cannot continue."""

from __future__ import annotations

import argparse
import ast
import importlib
import re
import subprocess
import sys
from pathlib import Path

import pytest

from labsupport import __main__, cli, environment
from labsupport.environment import programs
from labsupport.errors import SetupError
from labsupport.instructor.edition import release
from labsupport.workloads import command

ROOT = Path(__file__).resolve().parents[2]


def commands() -> dict[str, argparse.ArgumentParser]:
    """Return each command's parser by name."""
    (choices,) = [action.choices for action in cli._parser()._actions if isinstance(action.choices, dict)]
    return choices


@pytest.fixture
def entered(monkeypatch):
    """Skip the installation of packages and system programs."""
    monkeypatch.setattr(environment, "enter", lambda argv: None)
    monkeypatch.setattr(programs, "bring", lambda wanted, **insist: None)


# ------------------------------------------------------------------------------------------------------------ startup


@pytest.mark.parametrize("file", ["__main__.py", "__init__.py"])
def test_the_modules_that_report_an_old_python_parse_on_python_3_6(file):
    ast.parse((ROOT / "labsupport" / file).read_text("utf-8"), feature_version=(3, 6))
    assert "from __future__ import annotations" not in (ROOT / "labsupport" / file).read_text("utf-8")


@pytest.mark.parametrize(
    ("platform", "tool", "install"),
    [("linux", "curl", "uv run"), ("darwin", "curl", "uv run"), ("darwin", "brew", "brew install")],
)
def test_the_error_for_an_old_python_explains_what_to_run_instead(platform, tool, install, monkeypatch, tmp_path):
    (tmp_path / tool).touch()
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(sys, "argv", ["labsupport"])
    what, cause, do = __main__.cannot_start((3, 8, 18), "posix", platform).splitlines()
    assert what == "The course needs Python 3.9 or newer to start, and this is Python 3.8."
    assert cause.startswith("Likely cause: ")
    assert do.endswith(" -m labsupport lab`.") and install in do


def test_the_error_on_windows_recommends_wsl(monkeypatch):
    monkeypatch.setattr(sys, "argv", ["labsupport", "test"])
    said = __main__.cannot_start((3, 13), "nt", "win32")
    assert "WSL 2" in said
    assert said.endswith("run `python3 -m labsupport test` in it.")


@pytest.mark.parametrize("version", [(3, 9, 0), (3, 15, 1), (3, 99, 0), (4, 0, 0)])
def test_every_python_from_3_9_on_may_start_the_course(version):
    assert __main__.cannot_start(version, "posix", "linux") is None


@pytest.mark.parametrize("how", [["-m", "labsupport"], [str(ROOT / "labsupport")]], ids=["-m", "directory"])
def test_help_needs_no_environment(how, tmp_path):
    # With -I and -S, no installed package is visible, so Python can find the module only by its directory.
    command = [sys.executable, *(["-S"] if how[0] == "-m" else ["-I", "-S"]), *how, "--help"]
    shown = subprocess.run(command, cwd=ROOT if how[0] == "-m" else tmp_path, capture_output=True, text=True)
    assert shown.returncode == 0
    for name in ("lab", "test", "doctor", "release", "progress", "bench", "up", "down", "fetch"):
        assert f"\n    {name} " in shown.stdout


# ----------------------------------------------------------------------------------------------------------- commands


def test_an_error_prints_three_lines_and_exits_with_status_2(monkeypatch, capsys):
    def refuse(*_words, **_needs):
        raise SetupError("This broke.", cause="that", do="do this")

    monkeypatch.setattr(environment, "enter", refuse)
    assert cli.main(["doctor"]) == 2
    assert capsys.readouterr() == ("", "This broke.\nLikely cause: that\nWhat to do: do this\n")


def test_ctrl_c_prints_one_line_and_exits_with_status_130(monkeypatch, capsys):
    def interrupt(*_words, **_needs):
        raise KeyboardInterrupt

    monkeypatch.setattr(environment, "enter", interrupt)
    assert cli.main(["lab"]) == 130
    assert capsys.readouterr() == ("", "Stopped.\n")


@pytest.mark.parametrize("words", [["lab", "--colour"], ["paint"], []])
def test_an_unknown_or_missing_command_or_option_shows_the_usage(words, capsys):
    with pytest.raises(SystemExit, match="2"):
        cli.main(words)
    assert capsys.readouterr().err.startswith("usage: python3 -m labsupport")


@pytest.mark.parametrize("name", commands())
def test_every_command_has_an_importable_handler(name):
    parser = commands()[name]
    subcommands = [action.choices for action in parser._actions if isinstance(action.choices, dict)]
    for one in subcommands[0].values() if subcommands else [parser]:
        module, _, function = one.get_default("does").partition(":")
        assert callable(getattr(importlib.import_module(module), function or "main"))


@pytest.mark.parametrize(("name", "installs_all"), [("grade", False), ("grade-worker", True), ("autograde", True)])
def test_only_a_grader_that_awaits_submissions_installs_all_system_programs(name, installs_all):
    assert commands()[name].get_default("needs_programs") == installs_all


def test_commands_that_need_the_instructors_tools_or_tests_are_hidden_without_them(monkeypatch, tmp_path, capsys):
    monkeypatch.setattr(cli.locations, "PACKAGE", tmp_path)
    monkeypatch.setattr(cli, "ROOT", tmp_path)
    with pytest.raises(SystemExit):
        cli.main(["--help"])
    shown = capsys.readouterr().out
    offered = " ".join(re.findall(r"^    ([\w-]+)", shown, re.M))
    assert offered == "lab progress check hint pytest pack update doctor fetch clean isolate up down maelstrom"
    assert "Teaching" not in shown


@pytest.mark.parametrize("is_installed", [False, True])
def test_the_help_lists_every_command_that_a_person_runs_once(monkeypatch, is_installed):
    monkeypatch.setattr(cli.locations, "INSTALLED", is_installed)
    listed = re.findall(r"^    ([\w-]+)", cli._parser().format_help(), re.M)
    assert sorted([*listed, "autograde"]) == sorted(commands())


def test_the_help_of_grade_leads_with_the_options_of_the_first_week():
    guide = (ROOT / "docs/first-week.md").read_text("utf-8")
    used = set(re.findall(r"--[a-z-]+", " ".join(re.findall(r"labsupport grade .*", guide))))
    listed = re.findall(r"^  (--[a-z-]+)", commands()["grade"].format_help(), re.M)
    assert used and set(listed[: len(used)]) == used


def test_the_maelstrom_command_receives_its_arguments_unchanged(entered, monkeypatch):
    given = []
    monkeypatch.setattr(command, "main", lambda words: given.extend(words) or 0)
    assert cli.main(["maelstrom", "run", "-w", "echo", "--", "--help"]) == 0
    assert given == ["run", "-w", "echo", "--", "--help"]


def test_release_check_reports_an_outdated_lesson_and_changes_nothing(entered, monkeypatch, tmp_path, capsys):
    lesson = tmp_path / "lesson.ipynb"
    lesson.write_text("old")
    monkeypatch.setattr(release, "ROOT", tmp_path)
    monkeypatch.setattr(release, "outdated", lambda: {lesson: "new"} if lesson.read_text() == "old" else {})
    assert cli.main(["release", "--check", "--for-learners", str(tmp_path / "edition")]) == 1
    assert "lesson.ipynb is outdated" in capsys.readouterr().err
    assert lesson.read_text() == "old"
    assert not (tmp_path / "edition").exists()

    assert cli.main(["release"]) == 0
    assert cli.main(["release", "--check"]) == 0
