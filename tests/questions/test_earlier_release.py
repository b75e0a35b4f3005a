"""Questions that 1.6.0 released, and its results, work without a new `release`.

That version wrote the archive: an instructor's folder `own`, a model-written `class`, and the results in `out`.
"""

import shutil
from pathlib import Path

import pytest

from tests.questions.authoring import grade, labsupport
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
