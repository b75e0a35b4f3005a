"""Measure the time from a fresh copy of the course to the tour's first result, beside that of release 1.5.0.

Both copies start without `.venv` and with empty caches, so both download every package, and each runs the tour's first
cell in a kernel of its JupyterLab. The current copy is the commit HEAD, without uncommitted changes.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import websocket
from jupyter_client.session import Session

from labsupport import free_port
from labsupport.errors import LabBug
from tests.bench.copies import export

RELEASE = "6d70f25b"  # This is release 1.5.0.
GOAL = 0.8
CASES = ("from nothing to the tour's first notebook", "from nothing to the tour's first result")
READY = re.compile(r"JupyterLab is ready: http://(?P<address>\S+)/lab/\S*token=(?P<token>\w+)")
TIMEOUT_S = 600
STOP_TIMEOUT_S = 30


def rows(quick: bool = False) -> Iterator[dict]:
    """Yield the times of the current commit's first start. The two starts run concurrently, under the same load."""
    with ThreadPoolExecutor() as pool:
        current_times, release_times = pool.map(first_start_s, ["HEAD", RELEASE])
    for case, current, release in zip(CASES, current_times, release_times, strict=True):
        yield {
            "case": case,
            "value": round(current, 1),
            "unit": "s",
            "baseline": RELEASE,
            "baseline_value": round(release, 1),
            "ratio": round(current / release, 2),
            "goal": f"at most {GOAL} times the baseline",
            "holds": current <= GOAL * release,
        }


def first_start_s(commit: str) -> tuple[float, float]:
    """Run `lab` in a fresh copy of `commit`. Return the seconds until the tour opens, and its first cell has run."""
    with tempfile.TemporaryDirectory() as scratch:
        course = Path(scratch, "course")
        course.mkdir()
        export(commit, course)
        [notebook] = [f"tour/{file.name}" for file in course.glob("lessons/tour/1_*.ipynb")]
        variables = {name: value for name, value in os.environ.items() if not name.startswith(("PYTHON", "JUPYTER"))}
        variables |= {"PATH": scratch, "UV_CACHE_DIR": f"{scratch}/uv", "PIP_CACHE_DIR": f"{scratch}/pip"}
        variables |= {"LAB_CACHE_DIR": f"{scratch}/cache", "LAB_PROGRAMS_DIR": f"{scratch}/programs"}
        # With -S, the base Python sees no installed packages and has to create .venv.
        command = [sys._base_executable, "-S", "-m", "labsupport", "lab", "--no-browser", f"--port={free_port()}"]
        began = time.monotonic()
        with subprocess.Popen(command, cwd=course, env=variables, stdout=subprocess.PIPE, text=True) as process:
            try:
                ready = next(filter(None, map(READY.match, process.stdout)), None)
                if ready is None:
                    raise LabBug(f"JupyterLab did not start in a fresh copy of {commit}.")
                cells = request(ready, f"contents/{notebook}")["content"]["cells"]
                opened_s = time.monotonic() - began
                first_cell = next(cell["source"] for cell in cells if cell["cell_type"] == "code")
                run_cell(ready, notebook, first_cell)
                return opened_s, time.monotonic() - began
            finally:
                process.send_signal(signal.SIGINT)
                try:
                    process.communicate(timeout=STOP_TIMEOUT_S)
                except subprocess.TimeoutExpired:  # Jupyter fails to stop while it is restarting a crashed kernel.
                    process.kill()


def request(ready: re.Match[str], path: str, body: dict[str, str] | None = None) -> Any:
    """Call the REST API of the JupyterLab that printed the line `ready`, and return its response."""
    url = f"http://{ready['address']}/api/{path}?token={ready['token']}"
    with urllib.request.urlopen(url, json.dumps(body).encode() if body else None, TIMEOUT_S) as response:
        return json.load(response)


def run_cell(ready: re.Match[str], notebook: str, code: str) -> None:
    """Start the notebook's kernel as a browser does, and wait until it has run `code` without an error."""
    kernel = request(ready, "sessions", {"path": notebook, "name": Path(notebook).name, "type": "notebook"})["kernel"]
    url = f"ws://{ready['address']}/api/kernels/{kernel['id']}/channels?session_id=bench&token={ready['token']}"
    message = Session().msg("execute_request", {"code": code, "silent": False}) | {"channel": "shell"}
    with contextlib.closing(websocket.create_connection(url, TIMEOUT_S)) as connection:
        connection.send(json.dumps(message, default=str))
        for reply in map(json.loads, connection):
            content = reply["content"]
            if reply["msg_type"] == "error" or content.get("execution_state") in ("restarting", "dead"):
                raise LabBug(f"The cell failed in {notebook}: {content.get('evalue', 'its kernel crashed')}")
            if reply["parent_header"].get("msg_id") == message["msg_id"] and content.get("execution_state") == "idle":
                return
