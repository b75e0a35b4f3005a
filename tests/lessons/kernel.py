"""Run a lesson's notebook in a real kernel, and verify that it leaves no process or file behind."""

from __future__ import annotations

import contextlib
import pathlib

import nbformat
import psutil
import pytest
from testbook import testbook

from tests.support.waiting import until

ROOT = pathlib.Path(__file__).resolve().parents[2]
CELL_S = 300  # the longest a cell may take on a busy machine, a check with several broker restarts


@pytest.fixture
def scratch(monkeypatch, tmp_path):
    """Where a lesson puts its files; they and its processes are gone soon after its kernel was ended by SIGKILL."""
    monkeypatch.setenv("LAB_PROGRESS_FILE", str(tmp_path / "progress.jsonl"))
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    scratch = tmp_path / "scratch"
    scratch.mkdir()
    monkeypatch.setenv("TMPDIR", str(scratch))
    yield scratch
    until(lambda: [*started(scratch), *scratch.iterdir()], "nothing to be left", holds=lambda left: not left)


def started(scratch: pathlib.Path) -> list[psutil.Process]:
    """The processes that were given a directory for temporary files."""
    found = []
    for process in psutil.process_iter():
        with contextlib.suppress(psutil.Error):
            if process.environ().get("TMPDIR") == str(scratch):
                found.append(process)
    return found


def opened(notebook: pathlib.Path, folder: pathlib.Path) -> testbook:
    """Return a context manager that starts a kernel for the notebook in `folder`, without running any cell."""
    # testbook's own decorator keeps one notebook object for all runs and leaks the kernel of a failing cell; hence a
    # new object each time, executed inside the context. Its argument list must be a new one each time, too.
    return testbook(
        nbformat.read(notebook, 4),
        execute=False,
        timeout=CELL_S,
        interrupt_on_timeout=True,
        kernel_name="python3",
        shutdown_kernel="immediate",
        resources={"metadata": {"path": str(folder)}},
        extra_arguments=["--log-level=ERROR", "--InteractiveShell.colors=nocolor"],
    )
