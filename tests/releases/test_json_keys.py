"""Every current key that a release printed with ``--json`` is still printed.

`json_keys.json` has the keys that the releases' own code produced. The keys of `doctor` are pinned by its own tests.
"""

import json
import pathlib
import shutil
import sys

import pytest

from labsupport import cli
from labsupport.workloads import command
from labsupport.workloads.results import _error_counts
from tests.bench import run as bench
from tests.releases.json_keys import PROGRAMS, keys_of, maelstrom_arguments

FOLDER = pathlib.Path(__file__).parent
RELEASED = {name: set(keys) for name, keys in json.loads((FOLDER / "json_keys.json").read_text("utf-8")).items()}


def printed_keys(capsys):
    return keys_of(json.loads(capsys.readouterr().out))


@pytest.mark.parametrize(
    "workload", [pytest.param(name, marks=[] if name == "unique-ids" else pytest.mark.long) for name in PROGRAMS]
)
def test_maelstrom_prints_every_released_key(workload, capsys):
    command.main(maelstrom_arguments(workload, sys.executable))
    assert (RELEASED["maelstrom"] | RELEASED[workload]) - printed_keys(capsys) == set()


def test_an_error_of_a_maelstrom_run_has_every_released_key():
    assert RELEASED["errors"] <= keys_of({"errors": _error_counts([("read", "timeout", "no response")])})


def test_progress_prints_every_released_key(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("LAB_PROGRESS_FILE", shutil.copy(FOLDER / "6e69fdb" / "progress.jsonl", tmp_path))
    cli.main(["progress", "--json"])
    assert RELEASED["progress"] - printed_keys(capsys) == set()


def test_bench_prints_every_released_key(tmp_path, capsys):
    (tmp_path / "bench_one.py").write_text("def rows(quick): return [dict(case='one', value=1, unit='s')]")
    bench.run(["one"], as_json=True, folder=tmp_path)
    assert RELEASED["bench"] - printed_keys(capsys) == set()


@pytest.mark.parametrize("version", [pytest.param(1, marks=pytest.mark.long), 2, 3])
def test_grade_prints_every_released_key(version, tmp_path, capsys):
    results = shutil.copytree(FOLDER / f"results_format_{version}" / "results", tmp_path / "results")
    released = keys_of(json.loads((results / "grades.json").read_text("utf-8")))
    cli.main(["grade", "--out", str(results), "--json", "--allow-unsandboxed"])
    assert released - printed_keys(capsys) == set()
