"""Missing system programs are installed where permitted and reported otherwise. They never stop the course.

The tests check the order of apt-get calls and the messages for the user. A fake `apt-get`, first on PATH, logs its
calls and fails as each test specifies.
"""

from __future__ import annotations

import os
import sys
from pathlib import Path

import pytest

from labsupport.environment import programs
from labsupport.environment.programs import SystemPackage

# A "#!" line cannot name a path with a space, so the shell starts Python, for which that command is only a string.
FAKE = """#!/bin/sh
"exec" "{python}" "$0" "$@"
import os, sys
here = os.path.dirname(os.path.abspath(__file__))
words = [word for word in sys.argv[1:] if not word.startswith("-") and "Lock" not in word]
with open(os.path.join(here, "log"), "a") as log:
    log.write(" ".join(words) + "\\n")
answers = os.path.join(here, "answers")
for line in open(answers) if os.path.exists(answers) else ():
    when, _, says = line.rstrip().partition(": ")
    updated = "update" in open(os.path.join(here, "log")).read()
    if when == " ".join(words) or (when == "before update" and not updated) or (when in words and "install" in words):
        print(says)
        sys.exit(100)
if "install" in words:
    for word in words[1:]:
        open(os.path.join(here, "have-" + word), "w").close()
        os.chmod(os.path.join(here, "have-" + word), 0o755)
"""

ONE = SystemPackage("One", commands=("have-one-server",), apt="one-server", brew="one")
TWO = SystemPackage("Two", commands=("have-two-tool",), apt="two-tool", brew="two", unit="two")


@pytest.fixture
def machine(tmp_path, monkeypatch):
    """Simulate a Debian machine with the fake apt-get, and return its directory."""
    (tmp_path / "apt-get").write_text(FAKE.format(python=sys.executable))
    (tmp_path / "apt-get").chmod(0o755)
    (tmp_path / "sudo").symlink_to(tmp_path / "apt-get")  # The advice mentions it, but no test runs it.
    monkeypatch.setenv("PATH", f"{tmp_path}{os.pathsep}{os.environ['PATH']}")
    monkeypatch.setenv("LAB_PROGRAMS_DIR", str(tmp_path / "programs"))
    monkeypatch.setattr(sys, "platform", "linux")
    monkeypatch.setattr(programs, "as_root", lambda: [])
    monkeypatch.setattr(programs, "_SYSTEMD", str(tmp_path / "no systemd"))
    monkeypatch.setattr(sys, "prefix", str(tmp_path))  # Failed installations are recorded under this directory.
    return tmp_path


def log(machine: Path) -> list[str]:
    path = machine / "log"
    return path.read_text().splitlines() if path.exists() else []


def bring(*wanted: SystemPackage) -> list[SystemPackage]:
    """Install the given programs, and return those that are still missing."""
    programs.bring(wanted)
    return programs.missing(wanted)


def test_missing_programs_are_installed_in_one_call(machine, capsys):
    assert bring(ONE, TWO) == []
    assert log(machine) == ["install one-server two-tool"]
    assert capsys.readouterr().err.splitlines()[-1] == "System programs: one-server, two-tool installed by apt-get."


def test_a_stale_package_list_is_updated_and_the_installation_retried(machine):
    (machine / "answers").write_text("before update: E: Unable to locate package one-server\n")
    assert bring(ONE) == []
    assert log(machine) == ["install one-server", "update", "install one-server"]


def test_an_unavailable_package_does_not_block_the_others(machine, capsys):
    (machine / "answers").write_text("two-tool: E: Package 'two-tool' has no installation candidate\n")
    assert bring(ONE, TWO) == [TWO]
    said = capsys.readouterr().err
    assert "apt-get could not install all of them: E: Package 'two-tool' has no installation candidate" in said
    assert "run: sudo apt-get update && sudo apt-get install --no-install-recommends two-tool" in said


def test_without_root_the_install_command_is_shown_and_not_run(machine, monkeypatch, capsys):
    monkeypatch.setattr(programs, "as_root", lambda: None)
    assert bring(ONE, TWO) == [ONE, TWO]
    assert log(machine) == []
    assert capsys.readouterr().err.splitlines()[-1] == (
        "Some lessons or tests need programs that are not installed: One, Two. "
        "To install the available packages, run: "
        "sudo apt-get update && sudo apt-get install --no-install-recommends one-server two-tool"
    )


def test_no_install_command_is_shown_for_a_program_without_a_package(machine, capsys):
    bring(SystemPackage("Three", commands=("have-three",)))
    said = capsys.readouterr().err
    assert "not installed: Three." in said and "run:" not in said


def test_the_install_command_uses_brew_on_macos(machine, monkeypatch):
    monkeypatch.setattr(sys, "platform", "darwin")
    assert programs.install_line([ONE, TWO]) == "brew install one two"


def test_systemd_services_of_installed_packages_are_disabled(machine, monkeypatch, capsys):
    systemctl = machine / "systemctl"
    systemctl.write_text(f"#!/bin/sh\necho systemctl $* >> {machine}/log\n")
    systemctl.chmod(0o755)
    monkeypatch.setattr(programs, "_SYSTEMD", str(machine))
    bring(ONE, TWO)
    disabled = [f"systemctl disable --now {name}" for name in ("one-server", "two")]
    assert log(machine) == ["install one-server two-tool", *disabled]
    assert "are not started automatically" in capsys.readouterr().err


def test_a_failed_installation_is_retried_only_on_request(machine):
    (machine / "answers").write_text("one-server: E: Package 'one-server' has no installation candidate\n")
    for _ in range(2):
        assert bring(ONE) == [ONE]
    tries = ["install one-server", "update", "install one-server"]
    assert log(machine) == tries
    programs.bring([ONE], insist=True)
    assert log(machine) == 2 * tries


def test_a_program_is_found_in_the_extra_directories_outside_path(machine, monkeypatch):
    (machine / "have-one-server").touch(mode=0o755)
    monkeypatch.setenv("PATH", "")
    assert programs.missing([ONE]) == [ONE]
    monkeypatch.setattr(programs, "_ALSO_LOOK_IN", (str(machine),))
    assert programs.missing([ONE]) == []
