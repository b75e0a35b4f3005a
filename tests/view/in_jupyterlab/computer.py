"""Give a test its own copy of the course and its own Jupyter folders, and start a server on them."""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

from labsupport.processes.owned import OwnedProcess
from labsupport.services.network import ports
from tests.support import given
from tests.support.waiting import until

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
        self.environment = {
            **os.environ,
            **configure(folder, settings),
            "PYTHONUNBUFFERED": "1",
            "LAB_PROGRESS_FILE": str(folder / "progress.jsonl"),
        }

    def serve(self, module: str, *arguments: str):
        command = [sys.executable, "-m", module, *arguments]
        return serving(command, self.folder / "server.log", cwd=self.course, env=self.environment)


def configure(folder: pathlib.Path, settings: dict[str, dict]) -> dict[str, str]:
    """Write Jupyter's settings into a folder, and return the variables that make Jupyter keep its files there."""
    (folder / "config").mkdir(parents=True)
    (folder / "config" / "jupyter_lab_config.py").write_text("c.LabApp.expose_app_in_browser = True\n")
    for name, value in settings.items():
        file = folder / "settings" / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(json.dumps(value))
    return {
        "JUPYTER_CONFIG_DIR": str(folder / "config"),
        "JUPYTER_DATA_DIR": str(folder / "data"),
        "JUPYTER_RUNTIME_DIR": str(folder / "runtime"),
        "JUPYTERLAB_SETTINGS_DIR": str(folder / "settings"),
        "JUPYTERLAB_WORKSPACES_DIR": str(folder / "workspaces"),
        "IPYTHONDIR": str(folder / "ipython"),
    }


@contextlib.contextmanager
def serving(command: list[str], log: pathlib.Path, **options: Any) -> Iterator[str]:
    """Run a Jupyter server, yield the address that it prints, and stop it with Ctrl-C."""
    [port] = ports.draw(1)
    with log.open("wb") as sink, contextlib.ExitStack() as stack:
        # A test run in the background ignores SIGINT, and the server and its terminals would inherit that.
        stack.callback(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        process = OwnedProcess(
            [*command, "--no-browser", f"--port={port}"], stdin=subprocess.DEVNULL, stdout=sink, stderr=sink, **options
        )
    try:
        until(lambda: ADDRESS.search(log.read_text()) or process.poll() is not None, "the server's address")
        found = ADDRESS.search(log.read_text())
        assert found, f"no address was printed:\n{log.read_text()}"
        # A plain Jupyter server prints its address before it listens.
        until(lambda: socket.create_connection((ports.HOST, port)), "the server to listen", errors=(OSError,)).close()
        yield found[1]
    except Exception:
        print(f"The end of the server's log:\n{log.read_text()[-3000:]}")
        raise
    finally:
        process.send_signal(signal.SIGINT)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(60)
        process.end()
        ports.give_back([port])
