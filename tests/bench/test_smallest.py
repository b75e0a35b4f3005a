"""Test that every benchmark runs to completion at its smallest size. The results are not compared with their goals."""

import os
import subprocess
import sys

import pytest

from labsupport.environment import ROOT
from tests.bench import run as bench

# For each benchmark, the part to run and the constants to replace. HEAD stands in for a release, which a shallow clone
# does not have.
SMALLEST = {
    "answers": ("00.1", {}),
    "browser": ("00.1", {"REPEATS": 1}),
    "checkers": ("", {"REPEATS": 1}),
    "checks": ("00.1", {"SAMPLE": 2}),
    "class_size": ("", {"QUICK_SIZES": (1, 2)}),
    "cluster": ("", {"TOKENS": 2}),
    "consensus": ("", {"MISTAKES": {"10.1": "votes_twice"}, "HISTORY_S": 2}),
    "crashes": ("", {"QUICK_CRASHES": 1}),
    "distributed": ("", {"QUICK_SIZE": 6}),
    "first_start": ("", {"RELEASE": "HEAD"}),
    "grading": (
        "",
        {
            "QUICK_LEARNERS": 1,
            "QUICK_LESSON_LEARNERS": 2,
            "QUICK_OTTERS": 1,
            "QUICK_BROKER_LEARNERS": 1,
            "BROKER_LESSONS": ("04",),
        },
    ),
    "judging": ("00.1", {"GOALS": {"00.1": 3.0}}),
    "judging_growth": ("00.1", {}),
    "kills": ("12.1", {"QUICK_KILLS": 1}),
    "lesson_costs": ("00", {}),
    "lessons": ("07", {"QUICK_RUNS": 1}),
    "openings": ("00.1", {}),
    "orphans": ("random moment", {}),
    "projects": ("17.1", {}),
    "reach": ("17.4", {}),
    "review": ("", {}),
    "seeds": ("00.1", {"SIMULATED_SEEDS": 10}),
    "services": ("nats1", {"QUICK_ROUNDS": 1}),
    "starts": ("nats1", {}),
    "startup": ("notebook", {"RELEASE": "HEAD"}),
    "term": ("", {"QUICK_SIZES": (2, 4), "ASSIGNMENTS": 2}),
    "viewer": ("17.4", {}),
    "waiting": ("release,00.1", {"RELEASE": "HEAD"}),
    "worlds": ("", {"WRONG_RAFTS": ["two_votes_in_a_term"]}),
}
PROGRAM = """
import ast, sys
from tests.bench import run

if __name__ == "__main__":
    name, part, constants = sys.argv[1], sys.argv[2], ast.literal_eval(sys.argv[3])
    benchmark = run._load(name, run.FOLDER)
    assert set(constants) <= set(vars(benchmark)), "the benchmark has no such constant"
    vars(benchmark).update(constants)
    rows = [run._complete(name, row) for row in benchmark.rows(quick=True, **({"part": part} if part else {}))]
    assert rows, "the benchmark measured nothing"
    run._show(rows)
"""


@pytest.mark.long
@pytest.mark.parametrize("name", bench.names())
def test_a_benchmark_runs_at_its_smallest_size(name):
    if name == "distributed" and os.geteuid() != 0:
        pytest.skip("only root can connect network namespaces")
    part, constants = SMALLEST[name]
    command = [sys.executable, "-c", PROGRAM, name, part, repr(constants)]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr[-4000:]
