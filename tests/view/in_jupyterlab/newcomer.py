"""Set the course up in the least favourable ordinary way, for the tests that follow a learner's journey.

The learner is not root, installs with pip, starts a plain JupyterLab, and has left an earlier notebook open. Their
home starts empty, and its name has a space and letters outside ASCII and Latin-1.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import nbformat
import pytest

from tests.support import given, other_user
from tests.view.in_jupyterlab.computer import configure, serving
from tests.view.in_jupyterlab.jupyter_api import JupyterApi

UID = 60_123  # Graders use higher IDs, and kill all processes that have one of theirs.
AS_LEARNER: dict[str, Any] = {"user": UID, "group": UID, "extra_groups": []} if other_user.CAN_SWITCH_USER else {}
NO_PINGS = "--ServerApp.tornado_settings={'ws_ping_interval': 0}"  # `JupyterApi` responds only while it reads.
MIRRORS = ("LAB_CONDA_FORGE_URL", "LAB_MAVEN_URL")
EARLIER_NOTEBOOK = "01_why_distributed.ipynb"


class Newcomer:
    """A learner with a home and a temporary directory in `folder`."""

    def __init__(self, folder: Path) -> None:
        self.home = folder / "Zoë Łąka"
        self.course = self.home / "Mes études" / "course"
        self.lessons = self.course / "lessons"
        self.venv = self.course.with_name("env")
        self._jupyter = self.home / "jupyter"
        own = ("PYTHON", "PYTEST", "JUPYTER", "IPYTHON", "LAB_", "XDG_", "VIRTUAL_ENV")
        inherited = {name: value for name, value in os.environ.items() if name in MIRRORS or not name.startswith(own)}
        self.environment = inherited | {
            "HOME": str(self.home),
            "USER": "zoe",
            "SHELL": "/bin/bash",
            "PATH": f"{self.venv / 'bin'}:{os.defpath if AS_LEARNER else os.environ['PATH']}",
            "TMPDIR": str(folder),  # The tools then find no server of another test.
        }

    def run(self, *command: str | Path) -> str:
        done = subprocess.run(
            command, cwd=self.course, env=self.environment, capture_output=True, text=True, **AS_LEARNER
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def start_afresh(self, settings: dict[str, dict]) -> None:
        """Forget an earlier test's work, progress and windows, and keep what it has installed."""
        for folder in (self.lessons, self._jupyter):
            shutil.rmtree(folder, ignore_errors=True)
        shutil.copytree(given.lessons(), self.lessons)
        self.environment |= configure(self._jupyter, settings)
        _hand_over(self.lessons, self._jupyter)

    def save(self, name: str, notebook: nbformat.NotebookNode) -> None:
        path = self.lessons / f"{name}.ipynb"
        nbformat.write(notebook, path)
        _hand_over(path)

    @contextlib.contextmanager
    def jupyter_lab(self, left_running: str = "Redis") -> Iterator[JupyterApi]:
        """Run `jupyter lab` at the top of the course, with a server of this class in an earlier notebook."""
        command = ["jupyter", "lab", "--ip=127.0.0.1", "-y", NO_PINGS]
        log = self._jupyter / "server.log"
        with (
            serving(command, log, cwd=self.course, env=self.environment, **AS_LEARNER) as address,
            contextlib.closing(JupyterApi(address)) as api,
        ):
            api.kernel(EARLIER_NOTEBOOK).run(f"import labsupport\nserver = labsupport.{left_running}().start()")
            yield api


@contextlib.contextmanager
def installed() -> Iterator[Newcomer]:
    # Another user cannot enter pytest's temporary directories.
    with tempfile.TemporaryDirectory(prefix="newcomer-", dir="/tmp") as name:
        newcomer = Newcomer(Path(name).resolve())
        given.copy_course(newcomer.course, "tests/releases/", "tests/exercises/")
        _hand_over(Path(name))
        try:
            newcomer.run(Path(sys.executable).resolve(), "-m", "venv", newcomer.venv)
        except PermissionError:
            pytest.skip("only root can run this Python")
        newcomer.run("pip", "install", "--no-compile", "--no-cache-dir", "-r", "requirements.txt")
        yield newcomer
        assert not (newcomer.course / ".venv").exists()


def _hand_over(*paths: Path) -> None:
    if AS_LEARNER:
        subprocess.run(["chown", "-R", f"{UID}:{UID}", *paths], check=True)
