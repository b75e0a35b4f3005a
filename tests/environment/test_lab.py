"""JupyterLab opens the first lesson, requires its token, and leaves no kernel running when it stops."""

from __future__ import annotations

import argparse
import json
import os
import shutil
import signal
import subprocess
import sys
import urllib.error
import urllib.request
from pathlib import Path

import psutil
import pytest

from labsupport.environment import lab
from labsupport.errors import SetupError
from labsupport.services.network import ports

ROOT = Path(__file__).resolve().parents[2]


@pytest.fixture
def free_port():
    [port] = ports.draw(1)
    yield port
    ports.give_back([port])


@pytest.fixture
def started(tmp_path, free_port):
    """Run the real `lab` command, and yield its process and the URL of its first page."""
    variables = {
        **{name: value for name, value in os.environ.items() if not name.startswith("JUPYTER")},
        "HOME": str(tmp_path),
        "LAB_PROGRESS_FILE": str(tmp_path / "progress.jsonl"),
        "PATH": os.path.dirname(sys.executable),  # This PATH keeps the system's installers out of reach.
    }
    command = [sys.executable, "-m", "labsupport", "lab", "--no-browser", "--port", str(free_port)]
    with subprocess.Popen(command, cwd=ROOT, env=variables, stdout=subprocess.PIPE, text=True) as process:
        ready = process.stdout.readline()
        assert ready.startswith("JupyterLab is ready: http")
        yield process, ready.split()[-1]
        process.kill()


def ask(address: str, path: str, body: bytes | None = None):
    base, _, token = address.partition("/lab")
    request = urllib.request.Request(f"{base}{path}", body, {"Authorization": f"token {token.partition('=')[2]}"})
    with urllib.request.urlopen(request, timeout=60) as response:
        return response.read().decode()


def test_lab_serves_the_lessons_only_with_the_token_and_stops_cleanly_on_sigint(started):
    process, address = started
    assert f"/lab/tree/{lab.FIRST_LESSON}?token=" in address

    assert json.loads(ask(address, "/api/status"))["kernels"] == 0
    assert lab.FIRST_LESSON in {entry["name"] for entry in json.loads(ask(address, "/api/contents"))["content"]}
    assert '"news": {"disabled": true}' in ask(address, "/lab")
    with pytest.raises(urllib.error.HTTPError, match="403"):
        ask("=".join([address.partition("=")[0], "guessed"]), "/api/status")

    assert "Your progress: 0 of" in ask(address, "/course-map")
    assert "Your progress" not in ask(f"{address}wrong", "/course-map")  # This is the login page.

    ask(address, "/api/kernels", b"{}")
    children = psutil.Process(process.pid).children(recursive=True)
    assert {child.environ()["PYTHONHASHSEED"] for child in children} == {"0"}
    process.send_signal(signal.SIGINT)
    printed, _ = process.communicate(timeout=60)

    assert process.returncode == 0
    assert printed.splitlines()[-1] == "JupyterLab has stopped."
    assert psutil.wait_procs(children, timeout=60)[1] == []


def test_a_missing_first_lesson_is_an_error_that_explains_how_to_restore_it(tmp_path, monkeypatch):
    monkeypatch.setattr(lab, "ROOT", tmp_path)
    with pytest.raises(SetupError, match=lab.FIRST_LESSON) as caught:
        lab.main(argparse.Namespace())
    # Restoring all of lessons/ would erase the learner's answers.
    assert f"`git checkout -- lessons/{lab.FIRST_LESSON}`" in caught.value.do


def test_shell_commands_in_a_lesson_are_those_of_the_courses_environment():
    variables = {"PATH": os.defpath}
    lab.prepare(variables)
    for command in ("python", "pip", "pytest"):
        assert shutil.which(command, path=variables["PATH"]) == os.path.join(sys.prefix, "bin", command)
    assert shutil.which("sh", path=variables["PATH"])


def test_the_course_comes_first_on_the_kernels_python_path():
    variables = {"PYTHONPATH": "/elsewhere"}
    lab.prepare(variables)
    assert variables["PYTHONPATH"] == f"{ROOT}{os.pathsep}/elsewhere"


@pytest.mark.parametrize(("user", "allowed"), [(0, "True"), (1000, "False")])
def test_allow_root_is_set_only_for_the_root_user(user, allowed, monkeypatch):
    monkeypatch.setattr(os, "geteuid", lambda: user)
    settings = dict(word.removeprefix("--").split("=", 1) for word in lab._settings(ROOT, None, False))
    assert settings["ServerApp.allow_root"] == allowed
    assert settings["ServerApp.ip"] == "127.0.0.1"
    assert "IdentityProvider.token" not in settings  # Jupyter generates a random token at each start.
