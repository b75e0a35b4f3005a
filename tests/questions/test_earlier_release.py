"""Questions that 1.6.0 released, and its results, work without a new `release`.

That version wrote the archive: an instructor's folder `own`, a model-written `class`, and the results in `out`.
"""

import shutil
from pathlib import Path

import pytest
from testbook import testbook

from labsupport.environment import ROOT
from tests.notebook_tests.learner import run
from tests.questions.authoring import NAME, grade, labsupport
from tests.questions.test_journey import points


@pytest.fixture
def folder(tmp_path):
    shutil.unpack_archive(Path(__file__).with_name("released_by_1_6_0.tar.xz"), tmp_path)
    return tmp_path


def test_only_a_regrade_corrects_the_two_wrong_marks(folder):
    assert points(grade(folder, folder / "own")) == {"ada": [2, 1, 1, 1], "ben": [0, 1, 0, 1]}
    labsupport("grade", "--out", folder / "out", "--extra", folder / "own", "--regrade", "--jobs", 1)
    assert points(grade(folder, folder / "own")) == {"ada": [2, 1, 1, 1], "ben": [0, 0, 1, 1]}
    assert "60.4 runs without `acquire('a trial')`" in labsupport("release", "--extra", folder / "own")


def test_a_learner_checks_them_without_the_solutions(folder, monkeypatch):
    monkeypatch.setenv("LAB_PROGRESS_FILE", str(folder / "progress.jsonl"))
    shutil.rmtree(folder / "own" / "solutions")
    options = {"timeout": 600, "resources": {"metadata": {"path": str(folder / "own" / "lessons")}}}
    with testbook(str(folder / "class" / "ben" / NAME), execute=True, **options) as book:
        cards = [cell.outputs[-1]["data"]["text/plain"] for cell in book.cells if cell.source.startswith("%%check")]
    assert [card.split()[0] for card in cards] == ["PASS", "FAIL", "PASS", "PASS"], cards


def test_pytest_agrees_with_the_grader(folder):
    lessons = folder / "own" / "lessons"
    shutil.copy(folder / "class" / "ben" / NAME, lessons)
    shutil.copy(ROOT / "lessons" / "test_exercises.py", lessons)
    done = run(ROOT, "-m", "pytest", str(lessons), "--rootdir", str(lessons), "-k", "60.2 or 60.3")
    assert "FAIL 60.2" in done.stdout and "1 failed, 1 passed" in done.stdout, done.stdout + done.stderr
