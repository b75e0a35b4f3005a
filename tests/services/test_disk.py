"""A full or unwritable disk causes a `SetupError` that states the problem, its cause and the remedy."""

from __future__ import annotations

import contextlib
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from tests.services.owners import REPOSITORY

START = """
import json, sys, tempfile
from labsupport.errors import LabError
from labsupport.services import *
tempfile.tempdir = sys.argv[1]
try:
    globals()[sys.argv[2]]().start().stop()
    print(json.dumps(["started", "", "", ""]))
except LabError as error:
    print(json.dumps([type(error).__name__, error.what, error.cause, error.do]))
"""
# One of these is a native program, and the other runs on Java.
ONE_OF_EACH = ["Redis", "Kafka"]
ROOT_USER = os.getuid() == 0


def start(kind, root):
    """Start and stop a service in another process, whose files belong below `root`."""
    argv = [sys.executable, "-c", START, str(root), kind]
    # Root can write anywhere unless these capabilities are dropped.
    if ROOT_USER:
        argv = ["setpriv", "--bounding-set", "-dac_override,-dac_read_search", *argv]
    environment = {**os.environ, "PYTHONPATH": str(REPOSITORY)}
    shown = subprocess.run(argv, capture_output=True, text=True, env=environment, timeout=120, check=False)
    assert shown.returncode == 0, shown.stderr
    return json.loads(shown.stdout)


@contextlib.contextmanager
def small_disk(at: Path, size: str, *options: str):
    """Mount a file system of the given size at `at`."""
    command = ["mount", "-t", "tmpfs", "-o", ",".join([f"size={size}", "mode=1777", *options]), "lab", at]
    if not ROOT_USER or subprocess.run(command, capture_output=True).returncode:
        pytest.skip("mounting a small disk needs root with CAP_SYS_ADMIN")
    try:
        yield at
    finally:
        subprocess.run(["umount", "-l", at], check=True)


@pytest.mark.parametrize("kind", ONE_OF_EACH)
def test_too_little_disk_space_raises_a_setup_error(kind, tmp_path):
    with small_disk(tmp_path, "2m"):
        outcome, what, cause, do = start(kind, tmp_path)
        assert list(tmp_path.glob("lab-*")) == []
    assert outcome == "SetupError"
    assert "MB" in what and str(tmp_path) in what and "full" in cause and "TMPDIR" in do


@pytest.mark.parametrize("kind", ONE_OF_EACH)
def test_a_read_only_disk_raises_a_setup_error(kind, tmp_path):
    with small_disk(tmp_path, "1m", "ro"):
        outcome, what, cause, do = start(kind, tmp_path)
    assert outcome == "SetupError"
    assert "read-only" in cause and "TMPDIR" in do and str(tmp_path) in what


@pytest.mark.parametrize("kind", ONE_OF_EACH)
def test_a_directory_without_write_permission_raises_a_setup_error(kind):
    with tempfile.TemporaryDirectory() as directory:
        root = Path(directory, "closed")
        root.mkdir(mode=0o555)
        outcome, what, cause, do = start(kind, root)
    assert outcome == "SetupError"
    assert "do not have permission to write" in cause and "TMPDIR" in do and str(root) in what


def test_a_missing_temporary_directory_raises_a_setup_error(monkeypatch):
    from labsupport.errors import SetupError
    from labsupport.services import Redis

    def nowhere():
        raise FileNotFoundError("No usable temporary directory found")

    monkeypatch.setattr(tempfile, "gettempdir", nowhere)
    with pytest.raises(SetupError, match="No writable temporary directory"):
        Redis().start()
