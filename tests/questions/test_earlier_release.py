"""Questions that 1.6.0 released, and its results, work without a new `release`.

That version wrote the archive: an instructor's folder `own`, a model-written `class`, and the results in `out`.
"""

import shutil
from pathlib import Path

import pytest

from tests.questions.authoring import answered, grade, labsupport, save
from tests.questions.test_journey import points


@pytest.fixture
def folder(tmp_path):
    shutil.unpack_archive(Path(__file__).with_name("released_by_1_6_0.tar.xz"), tmp_path)
    return tmp_path


def test_a_pass_waits_too_if_the_solution_fails(folder):
    [path] = (folder / "class/ada").glob("*.ipynb")
    save(folder / "class/cy" / path.name, answered(path, {"60.4": "def acquire(owner): return owner == 'ann'"}))
    assert grade(folder, folder / "own", status=1)["cy"]["60.4"]["verdict"] == "unknown"


def test_a_regrade_corrects_two_wrong_marks_and_queues_a_question_whose_solution_fails(folder):
    assert points(grade(folder, folder / "own")) == {"ada": [2, 1, 1, 1], "ben": [0, 1, 0, 1]}
    labsupport("grade", "--out", folder / "out", "--extra", folder / "own", "--regrade", "--jobs", 1, status=1)
    found = grade(folder, folder / "own", status=1)
    assert points(found) == {"ada": [2, 1, 1, 0], "ben": [0, 0, 1, 0]}
    assert [one["60.4"]["verdict"] for one in found.values()] == ["unknown"] * 2
    assert "`acquire('a trial')` runs first" in labsupport("release", "--extra", folder / "own", status=2)
