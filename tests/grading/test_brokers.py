"""Hostile workers use the same broker in turn. Each gets its expected mark, and other learners are unaffected.

Several processes grade the class, and each reuses its own broker for successive notebooks. Every third notebook is
correct, so it runs after attacks on the same broker and concurrently with attacks on the other brokers.
"""

from __future__ import annotations

import json
import os

import grading_brokers
import psutil
import pytest

from labsupport.checks.run import DEFAULT_SEED
from labsupport.grading import grade
from labsupport.grading.sandbox import sandbox
from labsupport.processes import orphans, reaper
from tests.waiting import until

ATTACKS = grading_brokers.attacks()
JOBS = 3


def started() -> set[int]:
    """Return the PIDs of all processes that descend from this one."""
    mark, found = orphans.env({})[reaper.MARKER], set()
    for process in psutil.process_iter(["environ"]):
        if mark in (process.info["environ"] or {}).get(reaper.MARKER, "") and process.pid != os.getpid():
            found.add(process.pid)
    return found


@pytest.fixture(scope="module")
def attacked(tmp_path_factory):
    if weak := sandbox.weaknesses():
        pytest.skip(f"hostile notebooks are run where they can be shut in only: {weak[0]}")
    folder = tmp_path_factory.mktemp("brokers")
    handed_in = {}
    for number, (name, attack) in enumerate(sorted(ATTACKS.items())):
        handed_in[f"{number:02}_{name}"] = attack.answer
        if number % 2:
            handed_in[f"{number:02}_neighbour"] = grading_brokers.RIGHT
    for learner, source in handed_in.items():
        (folder / "in" / learner).mkdir(parents=True)
        notebook = folder / "in" / learner / grading_brokers.NOTEBOOK.name
        notebook.write_text(json.dumps(grading_brokers.notebook(source, learner)), "utf-8")
    before = started()
    options = grade.Options(seed=DEFAULT_SEED, jobs=JOBS, only=(grading_brokers.EXERCISE,))
    found = grade.grade([str(folder / "in")], folder / "out", options, lambda done, of: None)
    verdicts = {learner.name: learner.papers[0].marks[0].verdict for learner in found.learners}
    return {name[3:] if "neighbour" not in name else name: one for name, one in verdicts.items()}, started() - before


@pytest.mark.parametrize("name", sorted(ATTACKS))
def test_an_attack_gets_its_expected_verdict(attacked, name):
    verdict = attacked[0][name]
    wanted = ("pass", "fail") if ATTACKS[name].outcome == "either" else (ATTACKS[name].outcome,)
    assert verdict.outcome.value in wanted, "\n".join([verdict.summary, *verdict.evidence])
    if ATTACKS[name].how == "seek":
        assert verdict.got == "PermissionError: refused", verdict.summary


def test_correct_notebooks_graded_between_attacks_still_pass(attacked):
    neighbours = {name: one for name, one in attacked[0].items() if name.endswith("neighbour")}
    assert len(ATTACKS) >= 15 and len(neighbours) >= 7
    assert {name: one.summary for name, one in neighbours.items() if not one} == {}


def test_no_process_is_left_running(attacked):
    until(lambda: attacked[1] & started(), "nothing to be left", holds=lambda left: not left)
