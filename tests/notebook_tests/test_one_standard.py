"""A right and a wrong answer of each lesson get the same outcome from `check`, from testbook and from `grade`."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

import pytest

from labsupport.checks.exercise import Exercise, Lesson
from labsupport.checks.run import DEFAULT_SEED
from labsupport.instructor.grading import grade
from labsupport.lessons import catalogue
from labsupport.notebook_tests import answers, exercises
from labsupport.services.commands import prefetch
from tests.lessons import raft_reference
from tests.lessons.edited_solution import full_source
from tests.notebook_tests import learner
from tests.support import given
from tests.support.exercise_folders import folder_name
from tests.support.judging import TESTS, answer_files, default_answers, misconception
from tests.workspace.editions import edit, sources

SECOND_TIER = ("00", "02")  # One is simulated, and one has a real server.
EXPECTED = {"right": "pass", "wrong": "fail"}


def source_of(path: Path) -> str:
    """Return a stored answer's code, including the right answer from which a wrong answer to a project inherits."""
    source = full_source(path)
    if base := re.search(r'base = importlib.import_module\("tests.exercises.18.right.(\w+)"\)', source):
        inherited = full_source(TESTS / "exercises" / "18" / "right" / f"{base[1]}.py")
        return inherited + source.replace(base[0], "").replace("base.", "")
    statement = "from tests.lessons.raft_reference import Reference"
    return source.replace(statement, f"{raft_reference.SOURCE}\nReference = RaftNode")


def wrong_answer(lesson: Lesson) -> tuple[Exercise, str]:
    """Return an exercise and a stored wrong answer to it that needs nothing from tests/, which the sandbox hides."""
    paths = [*default_answers(), *answer_files()]
    return next(
        (exercise, source_of(path))
        for exercise in lesson.exercises
        for path in paths
        if folder_name(path) == exercise.id and misconception(path) and not re.search(r"\btests\.\w", source_of(path))
    )


def outcome_of_check(folder: Path, lesson: Lesson, exercise: Exercise) -> str:
    """Run the answer's cells in a plain Python process, and call `check` there."""
    candidate = answers.find(folder, lesson, exercise).candidates[0]
    lines = [
        f"import sys; sys.path += {list(lesson.modules())!r}",
        *(f"exec({part.source!r})" for part in candidate.cells),
        "from labsupport import check",
        f"verdict = {exercise.call}.verdict",
        f"verdict = {exercise.call}.verdict if verdict.outcome.value == 'unknown' else verdict",
        "assert verdict.outcome.value != 'unknown', verdict.summary",
        "print(verdict.outcome.value)",
    ]
    progress = str(folder.parents[1] / "progress.jsonl")
    done = learner.run(given.ROOT, "-c", "\n".join(lines), LAB_PROGRESS_FILE=progress)
    assert done.returncode == 0, done.stderr
    return done.stdout.splitlines()[-1]


@pytest.mark.parametrize(
    "lesson",
    [
        pytest.param(one, id=one.notebook, marks=() if one.number in SECOND_TIER else pytest.mark.long)
        for one in catalogue.lessons()
    ],
)
def test_check_testbook_and_grade_agree(lesson: Lesson, tmp_path: Path) -> None:
    prefetch.bring(lesson.number)  # The answer imports its client before any server has started and installed it.
    exercise, wrong = wrong_answer(lesson)
    notebook = f"{lesson.notebook}.ipynb"
    cell_id = f"x-{lesson.number}" if lesson.project_file else f"x-{exercise.id.replace('.', '-')}"
    code = {"right": sources(catalogue.SOLUTIONS / notebook)[cell_id], "wrong": wrong}
    for name, expected in EXPECTED.items():
        folder = tmp_path / "class" / name
        folder.mkdir(parents=True)
        shutil.copy(given.path(f"lessons/{notebook}"), folder)
        edit(folder / notebook, **{cell_id: code[name]})
        assert outcome_of_check(folder, lesson, exercise) == expected
        tested = exercises._best_result(folder, lesson, exercise)
        assert tested.outcome.value == expected, tested.text

    options = grade.Options(seed=DEFAULT_SEED, jobs=1, only=[exercise.id])
    results = grade.grade([str(tmp_path / "class")], tmp_path / "results", options, lambda done, total: None)
    verdicts = {one.name: one.papers[0].marks[0].verdict for one in results.learners}
    assert {name: verdict.outcome.value for name, verdict in verdicts.items()} == EXPECTED, verdicts
    # `tested` is the wrong answer's result, which must come from its mistake and not from a failure to load it.
    diagnosis = exercise.misconceptions[verdicts["wrong"].misconception]
    assert "".join(diagnosis.split()) in "".join(tested.text.split())
