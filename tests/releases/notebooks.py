"""Run and grade the solved notebooks of a release against the current package."""

from __future__ import annotations

import pathlib
import shutil

import pytest

from labsupport.instructor.grading import grade
from labsupport.instructor.grading.results import Mark
from tests.lessons.kernel import ROOT, opened
from tests.lessons.shown import complaints
from tests.releases.stored import label_of


def each_notebook(paths: list[pathlib.Path], by_default: tuple[str, ...]) -> pytest.MarkDecorator:
    """Parametrize a test by `path`. It is long unless "RELEASE/NOTEBOOK" starts with one of `by_default`."""
    names = {path: label_of(path) for path in paths}
    cases = [
        pytest.param(path, id=name, marks=() if name.startswith(by_default) else pytest.mark.long)
        for path, name in names.items()
    ]
    return pytest.mark.parametrize("path", cases)


def errors_outside_checks(notebook: pathlib.Path, tmp_path: pathlib.Path) -> list[str]:
    """Run every code cell except the checks, from top to bottom, and return the errors that a learner would see.

    The notebook gets the current `idl` folder, as it does after an update of the course. The checks are skipped because
    `marks_of` runs them.
    """
    folder = tmp_path / "lessons"
    shutil.copytree(ROOT / "lessons" / "idl", folder / "idl")
    with opened(notebook, folder) as book:
        indexes = [
            index
            for index, cell in enumerate(book.nb.cells)
            if cell.cell_type == "code" and "check" not in cell.metadata.get("tags", [])
        ]
        book.execute_cell(indexes)
        cells = [book.nb.cells[index] for index in indexes]
    assert [cell.execution_count for cell in cells] == list(range(1, len(cells) + 1)), "a cell was not run"
    return complaints(cells)


def marks_of(notebook: pathlib.Path, tmp_path: pathlib.Path) -> dict[str, Mark]:
    """Grade a notebook as one learner's submission, and return the marks by exercise."""
    submission = tmp_path / "submissions" / "learner"
    submission.mkdir(parents=True)
    shutil.copy(notebook, submission)
    options = grade.Options(seed=7, jobs=1)
    results = grade.grade([str(submission.parent)], tmp_path / "results", options, lambda done, total: None)
    (learner,) = results.learners
    return {mark.exercise.id: mark for paper in learner.papers for mark in paper.marks}
