"""Give a test its own copy of the course and its own Jupyter folders, and start a server on them."""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import sys

from labsupport.processes.owned import OwnedProcess
from tests import given
from tests.waiting import until

ROOT = pathlib.Path(__file__).resolve().parents[3]
ADDRESS = re.compile(r"(http://127\.0\.0\.1:\d+/\S*token=\w+\S*)\s")


def address_of(notebook: str, printed: str) -> str:
    """Return the address that `lab` has printed, with another notebook in it."""
    return re.sub(r"(?<=/lab/tree/)[^?]+", notebook, printed)


class Computer:
    """A learner's files in `folder`. `settings` maps the names of JupyterLab's settings files to their contents."""

    def __init__(self, folder: pathlib.Path, settings: dict[str, dict]) -> None:
        self.folder = folder
        self.course = given.copy_course(folder / "course", "tests/")
        (folder / "config").mkdir()
        (folder / "config" / "jupyter_lab_config.py").write_text("c.LabApp.expose_app_in_browser = True\n")
        for name, value in settings.items():
            file = folder / "settings" / name
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(json.dumps(value))
        self.environment = {
            **os.environ,
            "JUPYTER_CONFIG_DIR": str(folder / "config"),
            "JUPYTER_DATA_DIR": str(folder / "data"),
            "JUPYTER_RUNTIME_DIR": str(folder / "runtime"),
            "JUPYTERLAB_SETTINGS_DIR": str(folder / "settings"),
            "JUPYTERLAB_WORKSPACES_DIR": str(folder / "workspaces"),
            "IPYTHONDIR": str(folder / "ipython"),
            "PYTHONUNBUFFERED": "1",
            "LAB_PROGRESS_FILE": str(folder / "progress.jsonl"),
        }

    @contextlib.contextmanager
    def serve(self, module: str, *arguments: str):
        """Run a Jupyter server, yield the address that it prints, and stop it with Ctrl-C."""
        log = self.folder / "server.log"
        with log.open("wb") as sink:
            process = OwnedProcess(
                [sys.executable, "-m", module, *arguments, "--no-browser"],
                cwd=self.course,
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=sink,
                stderr=sink,
            )
        try:
            until(lambda: ADDRESS.search(log.read_text()) or process.poll() is not None, "the server's address")
            found = ADDRESS.search(log.read_text())
            assert found, f"no address was printed:\n{log.read_text()}"
            yield found[1]
        finally:
            process.send_signal(signal.SIGINT)
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(60)
            process.end()
