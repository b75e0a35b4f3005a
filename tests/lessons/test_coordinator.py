"""The check of exercise 13.2 does not blame a correct coordinator for what an unreliable network does."""

from __future__ import annotations

import json
import pathlib
import runpy

import pytest

from labsupport.lessons.l13_task_frameworks.checks.coordinator import Coordinating
from labsupport.node.faults import Partition
from tests.releases.stored import files_of

TESTS = pathlib.Path(__file__).resolve().parents[1]
LEAVE_CASE = "workers ask for tasks after the job has finished"
LOSSY_CASE = "messages are lost, and workers die and start again"


@pytest.fixture
def released_solution() -> dict[str, type]:
    """Return the reference solution of release 998f4f2, whose runs for a given seed never change."""
    notebook = json.loads((files_of("998f4f2") / "13_task_frameworks.ipynb").read_text("utf-8"))
    (cell,) = [cell for cell in notebook["cells"] if cell["id"] == "x-13-2"]
    names: dict = {}
    exec("".join(cell["source"]), names)
    return {"Coordinator": names["Coordinator"]}


def test_the_coordinators_leave_messages_are_not_counted_as_requests(released_solution):
    class Dismissing(Coordinating):
        def run_job(self, *arguments, **options):
            super().run_job(*arguments, **options)
            self.must_dismiss()

    world = Dismissing.replay(released_solution, LOSSY_CASE, seed=320989)
    assert world.violation is None


def test_a_worker_whose_requests_are_all_lost_may_keep_asking(released_solution):
    trial = Coordinating(released_solution, "w1 is unreachable", seed=1)
    trial.run_job([0.5, 0.5, 0.5], Partition([["w1"]], 0.0, None))
    trial.must_dismiss()
    assert trial.world.violation is None


def test_a_coordinator_that_ignores_a_restarted_worker_is_rejected():
    answer = runpy.run_path(str(TESTS / "exercises" / "13.2" / "wrong" / "unnamed-leave_only_once.py"))
    world = Coordinating.replay({"Coordinator": answer["Coordinator"]}, LEAVE_CASE, seed=1)
    assert "w1 kept asking for a task" in world.violation.sentence
