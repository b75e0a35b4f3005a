"""A progress record of every released format opens whole, and a newer one is refused and left unchanged."""

from __future__ import annotations

import json
import pathlib
import shutil
import subprocess
import sys

import pytest

from labsupport import formats, hint, predict, progress
from labsupport.notebook import record

FOLDER = pathlib.Path(__file__).parent
# Each file was written by the same actions: 00.1 failed, took two hints and passed, 00.2 failed, and one prediction.
STORED = {1: FOLDER / "6e69fdb" / "progress.jsonl", 2: FOLDER / "aa70063" / "progress.jsonl"}
NEWER = json.dumps({"format": formats.PROGRESS.current + 1, "kind": "hint", "exercise": "00.1", "rung": 3}) + "\n"


@pytest.fixture
def path(monkeypatch, tmp_path):
    monkeypatch.setenv(record.ENVIRONMENT, str(tmp_path / "progress.jsonl"))
    return record.path()


@pytest.mark.parametrize("version", range(1, formats.PROGRESS.current + 1))
def test_a_stored_record_opens_whole_and_is_only_appended_to(version, path):
    shutil.copy(STORED[version], path)
    first, second = progress().standing["lessons"][0]["exercises"][:2]
    assert (first["state"], first["checks"], first["hints"], second["state"]) == ("done", 2, 2, "tried")
    assert predict("00-lost", "How many?", ["about 250", "about 500"]).guess == "about 500"
    assert hint("00.1").rung == 3
    *earlier, added = path.read_text("utf-8").splitlines()
    assert earlier == STORED[version].read_text("utf-8").splitlines()
    assert json.loads(added)["format"] == formats.PROGRESS.current


def test_a_newer_record_is_left_unchanged_and_the_kernel_keeps_its_own_entries(path, capsys):
    assert hint("00.1").rung == 1
    path.write_text(NEWER)
    assert hint("00.1").rung == 2
    record.add("check", exercise="00.1", outcome="pass")
    assert progress().standing["done"] == 1
    assert path.read_text() == NEWER
    assert capsys.readouterr().err.count("a newer release of the course wrote it") == 1
    path.unlink()
    record.add("check", exercise="00.2", outcome="fail")
    assert [json.loads(line)["kind"] for line in path.read_text().splitlines()] == ["hint", "check", "check"]


def test_the_command_refuses_a_newer_record(path):
    path.write_text(NEWER)
    command = [sys.executable, "-m", "labsupport", "progress", "--json"]
    result = subprocess.run(command, cwd=FOLDER.parents[1], capture_output=True, text=True)
    assert result.returncode != 0
    assert f"progress record format {formats.PROGRESS.current + 1}" in result.stderr
    assert "Traceback" not in result.stderr


def test_an_incomplete_line_or_an_unusual_character_loses_no_entry(path):
    path.write_text('{"kind": "prediction", "na')
    record.add("prediction", name="00-lost", guess="one\N{LINE SEPARATOR}two")
    assert [entry["guess"] for entry in record.entries("prediction")] == ["one\N{LINE SEPARATOR}two"]
