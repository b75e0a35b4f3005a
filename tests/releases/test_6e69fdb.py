"""The solved notebooks of release 6e69fdb still run, and keep their marks unless they broke their own statement.

The files in the folder of that name are copies from the release. Never edit them: they stand for learners' own work.
"""

from __future__ import annotations

import json
import shutil

import pytest

from labsupport import Node, replay
from labsupport.checks.run import situations
from labsupport.compat.case_titles import OLD_CASE_TITLES
from labsupport.lessons import catalogue
from labsupport.view.cards import VERDICT_MIME
from tests.lessons.kernel import opened, scratch  # noqa: F401
from tests.releases.notebooks import each_notebook, errors_outside_checks, marks_of
from tests.releases.stored import FOLDER, files_of

RELEASE = files_of("6e69fdb")
NOTEBOOKS = sorted(RELEASE.glob("*.ipynb"))
POINTS = json.loads((FOLDER / RELEASE.name / "points.json").read_text("utf-8"))
CASE_TITLES = json.loads((FOLDER / RELEASE.name / "case_titles.json").read_text("utf-8"))
# The reference solutions that broke their own statement, with their misconception.
# labsupport/compat/README.md explains each.
CORRECTIONS = {
    "01.1": "learns_without_bound",
    "02.2": "misses_callers_who_leave",
    "02.3": "older_copy_gets_the_last_reply",
}

every_notebook = pytest.mark.parametrize("path", NOTEBOOKS, ids=lambda path: path.stem)


def test_every_exercise_of_the_release_is_worth_the_same_points():
    assert {exercise: catalogue.find(exercise).points for exercise in POINTS} == POINTS
    assert {exercise[:2] for exercise in POINTS} == {path.name[:2] for path in NOTEBOOKS}


@pytest.mark.parametrize("exercise", CASE_TITLES)
def test_every_case_title_of_the_release_selects_a_current_case(exercise):
    assert list(OLD_CASE_TITLES[exercise]) == CASE_TITLES[exercise]
    assert set(OLD_CASE_TITLES[exercise].values()) <= set(situations(catalogue.find(exercise)._checker))


def test_replay_runs_the_case_that_an_old_title_selects():
    class Silent(Node):
        def on_start(self, ctx):
            pass

    old = replay("00.2", Silent, case="cut for long", seed=7)
    current = replay("00.2", Silent, case="the network is down for 20 seconds", seed=7)
    assert old.trace.of_kind("partition") and old.trace.digest() == current.trace.digest()


@each_notebook(NOTEBOOKS, by_default=("6e69fdb/03", "6e69fdb/04"))
@pytest.mark.usefixtures("scratch")
def test_a_released_notebook_runs_without_errors(path, tmp_path):
    assert errors_outside_checks(path, tmp_path) == []


@every_notebook
def test_a_released_notebook_keeps_its_marks_except_for_corrections(path, tmp_path):
    marks = {exercise: mark for exercise, mark in marks_of(path, tmp_path).items() if exercise in POINTS}
    expected = {
        exercise: (0, CORRECTIONS[exercise]) if exercise in CORRECTIONS else (points, "")
        for exercise, points in POINTS.items()
        if exercise[:2] == path.name[:2]
    }
    actual = {exercise: (mark.points, mark.verdict.misconception) for exercise, mark in marks.items()}
    assert actual == expected, [mark.verdict.summary for mark in marks.values()]


@pytest.mark.usefixtures("scratch")
def test_the_grpc_checks_work_for_a_learner_who_kept_the_old_idl_folder(tmp_path):
    folder = tmp_path / "lessons"
    shutil.copytree(RELEASE / "idl", folder / "idl")
    with opened(RELEASE / "02_grpc.ipynb", folder) as book:
        index_of = {cell.id: index for index, cell in enumerate(book.nb.cells)}
        book.execute_cell([index_of[cell_id] for cell_id in ("setup", "idl-read", "protoc")])
        # The checks compile the course's own folder, so that one is replaced too.
        book.inject(
            f"import labsupport.lessons.l02_grpc.idl as idl; idl.BESIDE = pathlib.Path({str(folder / 'idl')!r})"
        )
        book.execute_cell([index_of[cell_id] for cell_id in ("x-02-1", "check-02-1", "x-02-2", "check-02-2")])
        outputs = [book.nb.cells[index_of[cell_id]].outputs[-1] for cell_id in ("check-02-1", "check-02-2")]
    greeter, guard = (output["data"][VERDICT_MIME] for output in outputs)
    assert greeter["outcome"] == "pass", greeter
    assert guard["misconception"] == CORRECTIONS["02.2"], guard
