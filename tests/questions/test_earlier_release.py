"""Questions that 1.6.0 released, and its results, work without a new `release`.

That version wrote the archive: an instructor's folder `own`, a model-written `class`, and the results in `out`.
"""

import shutil
from pathlib import Path

import pytest
from testbook import testbook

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
