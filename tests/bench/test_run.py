"""Test the benchmark runner: its table and JSON output, its exit status, and its errors."""

from __future__ import annotations

import json
import signal
import subprocess
import sys

import pytest

from labsupport import environment
from labsupport.environment import ROOT
from labsupport.errors import LabBug, LearnerError
from labsupport.services.commands import prefetch
from tests.bench import bench_waiting, pictures
from tests.bench import run as bench

ROWS = """
def rows(quick=False):
    return [
        {"case": "plain", "value": 3 if quick else 5, "unit": "ms"},
        {"case": "better", "value": 2.0, "unit": "ms", "baseline": "before", "baseline_value": 8.0,
         "goal": "at most a third", "holds": %s},
    ]
"""

PARTS = """
def rows(quick=False, part=""):
    return [{"case": case, "value": 1, "unit": "ms"} for case in "ab" if part in case]


def picture(rows, path):
    path.write_text("".join(row["case"] for row in rows))
"""

TERMINATED = """
import argparse, multiprocessing, signal
from tests.bench import run as bench

def benchmark(*names, **options):
    worker = multiprocessing.get_context("fork").Process(target=signal.raise_signal, args=[signal.SIGTERM])
    worker.start()
    worker.join()
    print(worker.exitcode)
    try:
        signal.raise_signal(signal.SIGTERM)
    finally:
        print("cleaned up")

bench.run = benchmark
bench.main(argparse.Namespace(names=[], json=False, quick=True, picture=None))
"""


@pytest.fixture
def folder(tmp_path):
    (tmp_path / "bench_good.py").write_text(ROWS % True)
    (tmp_path / "bench_poor.py").write_text(ROWS % False)
    return tmp_path


def test_json_output_is_one_document_with_every_key_in_every_row(folder, capsys):
    assert bench.run(["good"], as_json=True, quick=True, folder=folder) == 0
    document = json.loads(capsys.readouterr().out)
    assert set(document) == {"machine", "rows"}
    assert [set(row) for row in document["rows"]] == [set(bench.KEYS)] * 2
    assert [row["value"] for row in document["rows"]] == [3, 2.0]
    assert [row["ratio"] for row in document["rows"]] == [None, 0.25]


def test_a_missed_goal_gives_exit_status_1(folder, capsys):
    assert bench.run([], as_json=False, folder=folder) == 1
    shown = capsys.readouterr().out
    assert "NO" in shown
    assert "before: 8 ms" in shown


def test_a_selected_part_is_measured_reported_as_progress_and_plotted(folder, capsys, tmp_path):
    (folder / "bench_parts.py").write_text(PARTS)
    assert bench.run(["parts/b"], as_json=True, picture=tmp_path / "picture", folder=folder) == 0
    shown = capsys.readouterr()
    assert [row["case"] for row in json.loads(shown.out)["rows"]] == ["b"]
    assert "b: 1 ms" in shown.err
    assert (tmp_path / "picture").read_text() == "b"


def test_the_libraries_that_a_benchmark_imports_are_installed(folder, monkeypatch):
    added = []
    monkeypatch.setattr(environment, "add", lambda *extras: added.extend(extras))
    (folder / "bench_good.py").write_text(f"{ROWS % True}\ndef unused():\n    import gearman\n")
    assert bench.run(["good"], as_json=True, folder=folder) == 0
    assert added == ["dev", "gearman"]


def test_waiting_installs_a_lesson_before_it_measures_its_solutions(monkeypatch):
    steps = []

    def measure(exercise, *_):
        steps.append(exercise)
        return dict.fromkeys(bench_waiting.CALLS, bench_waiting.Cost(1, 1, 0, 0))

    monkeypatch.setattr(prefetch, "bring", steps.append)
    monkeypatch.setattr(bench_waiting, "measure", measure)
    monkeypatch.setattr(bench_waiting, "compile_package", lambda root: None)
    list(bench_waiting.rows(part="12"))
    assert steps == ["12", "12.1", "12.2", "12.3"]


def test_the_error_for_an_unknown_benchmark_lists_the_available_ones(folder):
    with pytest.raises(LearnerError) as caught:
        bench.run(["fast"], as_json=True, folder=folder)
    assert caught.value.do == "choose from: good, poor"


def test_a_row_with_unknown_keys_raises_lab_bug(folder):
    (folder / "bench_good.py").write_text("def rows(quick=False):\n    return [{'case': 'x', 'time': 1}]\n")
    with pytest.raises(LabBug):
        bench.run(["good"], as_json=True, folder=folder)


def test_sigterm_kills_a_forked_worker_outright_but_lets_the_benchmark_clean_up():
    done = subprocess.run([sys.executable, "-c", TERMINATED], cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.stdout.splitlines() == [str(-signal.SIGTERM), "cleaned up"], done.stderr
    assert done.returncode == 128 + signal.SIGTERM


def test_the_machine_description_omits_the_host_name():
    assert set(bench.machine()) == {"system", "release", "processor", "cores", "python"}


@pytest.mark.parametrize("name", ["picture.png", "picture.svg"])
def test_a_picture_replaces_only_an_earlier_one(folder, name):
    (folder / "bench_parts.py").write_text(PARTS)
    path = folder / name
    path.write_text("mine")
    with pytest.raises(LearnerError, match="did not draw it"):
        bench.run(["parts/b"], as_json=True, picture=path, folder=folder)
    assert path.read_text() == "mine"
    row = {"case": "Redis: start", "value": 1, "unit": "s", "baseline": "Docker", "baseline_value": 2, "ratio": 0.5}
    pictures.compare([row], path, measures=("start", "stop"))
    assert bench.run(["parts/b"], as_json=True, picture=path, folder=folder) == 0
