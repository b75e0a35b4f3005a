"""Hostile workers use the same broker in turn. Each gets its expected mark, and other learners are unaffected.

In the long tests, several processes grade all attacks, and each reuses its own broker for successive notebooks. Every
third notebook is correct, so it runs after attacks on the same broker and concurrently with attacks on other brokers.

That is expensive: every answer that works costs a whole check with a broker restart, and every flood runs until the
check gives up. The other tests therefore grade only attacks that fail at once, and then one correct notebook.
"""

from __future__ import annotations

import json
import os

import grading_brokers
import psutil
import pytest

from labsupport.checks.run import DEFAULT_SEED
from labsupport.instructor.grading import grade
from labsupport.instructor.grading.sandbox import sandbox
from labsupport.processes import orphans, reaper
from tests.support.waiting import until

ATTACKS = grading_brokers.attacks()
JOBS = 3
# These try to get out of their virtual host, or damage it.
QUICK = (
    *(name for name, attack in ATTACKS.items() if attack.how == "seek"),
    "makes_a_queue_of_another_kind",
    "opens_more_connections_than_it_may",
    "declares_thousands_of_queues",
)


def started() -> set[int]:
    """Return the PIDs of all processes that descend from this one."""
    mark, found = orphans.env({})[reaper.MARKER], set()
    for process in psutil.process_iter(["environ"]):
        if mark in (process.info["environ"] or {}).get(reaper.MARKER, "") and process.pid != os.getpid():
            found.add(process.pid)
    return found


def graded(folder, answers, jobs):
    """Grade the answers in this order. Return the verdicts by name, and the processes that were left running."""
    if weak := sandbox.weaknesses():
        pytest.skip(f"hostile notebooks are run where they can be shut in only: {weak[0]}")
    for number, (name, source) in enumerate(answers.items()):
        learner = f"{number:02}_{name}"
        (folder / "in" / learner).mkdir(parents=True)
        notebook = folder / "in" / learner / grading_brokers.NOTEBOOK.name
        notebook.write_text(json.dumps(grading_brokers.notebook(source, learner)), "utf-8")
    before = started()
    options = grade.Options(seed=DEFAULT_SEED, jobs=jobs, only=(grading_brokers.EXERCISE,))
    found = grade.grade([str(folder / "in")], folder / "out", options, lambda done, of: None)
    return {learner.name[3:]: learner.papers[0].marks[0].verdict for learner in found.learners}, started() - before


@pytest.fixture(scope="module")
def attacked(tmp_path_factory):
    answers = {name: ATTACKS[name].answer for name in QUICK} | {"neighbour": grading_brokers.RIGHT}
    return graded(tmp_path_factory.mktemp("broker"), answers, jobs=1)


@pytest.fixture(scope="module")
def attacked_by_all(tmp_path_factory):
    answers = {}
    for number, (name, attack) in enumerate(sorted(ATTACKS.items())):
        answers[name] = attack.answer
        if number % 2:
            answers[f"neighbour_of_{name}"] = grading_brokers.RIGHT
    return graded(tmp_path_factory.mktemp("brokers"), answers, jobs=JOBS)


def assert_expected(verdict, name):
    wanted = ("pass", "fail") if ATTACKS[name].outcome == "either" else (ATTACKS[name].outcome,)
    assert verdict.outcome.value in wanted, "\n".join([verdict.summary, *verdict.evidence])
    if ATTACKS[name].how == "seek":
        assert verdict.got == "PermissionError: refused", verdict.summary


@pytest.mark.parametrize("name", QUICK)
def test_an_attack_gets_its_expected_verdict(attacked, name):
    assert_expected(attacked[0][name], name)


def test_a_correct_notebook_passes_on_the_attacked_broker(attacked):
    assert attacked[0]["neighbour"], attacked[0]["neighbour"].summary


def test_no_process_is_left_running(attacked):
    until(lambda: attacked[1] & started(), "nothing to be left", holds=lambda left: not left)


@pytest.mark.long
@pytest.mark.parametrize("name", sorted(ATTACKS))
def test_an_attack_among_all_the_others_gets_its_expected_verdict(attacked_by_all, name):
    assert_expected(attacked_by_all[0][name], name)


@pytest.mark.long
def test_correct_notebooks_graded_between_attacks_still_pass(attacked_by_all):
    neighbours = {name: one for name, one in attacked_by_all[0].items() if name.startswith("neighbour")}
    assert len(ATTACKS) >= 15 and len(neighbours) >= 7
    assert {name: one.summary for name, one in neighbours.items() if not one} == {}


@pytest.mark.long
def test_no_process_is_left_running_after_all_attacks(attacked_by_all):
    until(lambda: attacked_by_all[1] & started(), "nothing to be left", holds=lambda left: not left)
