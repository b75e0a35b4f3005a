"""An update keeps Jupyter's trust in the learner's outputs, and extends it to nothing else."""

import contextlib

import nbformat.sign
import pytest

from labsupport import locations
from labsupport.environment import lab
from labsupport.workspace import carry_over
from labsupport.workspace.folder import opened
from tests.workspace.editions import FIRST, LESSON, SECOND, edit, sources


@pytest.fixture
def notary():
    notary = nbformat.sign.NotebookNotary()
    with contextlib.closing(notary.store):
        yield notary


def update(path, files):
    with opened(path) as folder:
        folder.update(files)


def solve(path):
    edit(path / LESSON, task="math.pi")
    lesson = nbformat.read(path / LESSON, 4)
    [task] = [cell for cell in lesson.cells if cell.id == "task"]
    task.outputs = [nbformat.v4.new_output("display_data", {"text/html": "<svg>\n</svg>"})]
    nbformat.write(lesson, path / LESSON)
    return lesson


@pytest.mark.parametrize("was_trusted", [True, False])
@pytest.mark.parametrize("destination", ["old", "new"])
def test_a_merged_notebook_is_trusted_only_if_its_original_was(was_trusted, destination, notary, tmp_path):
    update(tmp_path / "old", FIRST)
    lesson = solve(tmp_path / "old")
    if was_trusted:
        notary.sign(lesson)
    notary.sign(nbformat.reads(SECOND[LESSON].decode(), 4))
    with opened(tmp_path / destination) as folder:
        folder.update(SECOND)
        if destination == "new":
            carry_over.carry_over(tmp_path / "old", folder)
    assert notary.check_signature(nbformat.read(folder.path / LESSON, 4)) == was_trusted


def test_an_update_in_a_new_container_uses_the_key_of_jupyterlabs_container(tmp_path, monkeypatch):
    monkeypatch.setattr(locations, "COURSE", tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.delenv("JUPYTER_DATA_DIR", raising=False)
    monkeypatch.setenv(locations.IMAGE_VENV_VARIABLE, "anywhere")
    variables = {locations.IMAGE_VENV_VARIABLE: "anywhere"}
    lab.prepare(variables)
    notary = nbformat.sign.NotebookNotary(data_dir=variables["JUPYTER_DATA_DIR"])
    with contextlib.closing(notary.store):
        update(tmp_path, FIRST)
        notary.sign(solve(tmp_path))
        update(tmp_path, SECOND)
        assert notary.check_signature(nbformat.read(tmp_path / LESSON, 4))


@pytest.mark.parametrize("foreign", ["output", "widgets"])
def test_content_from_elsewhere_is_never_signed(foreign, notary, tmp_path):
    update(tmp_path, FIRST)
    lesson = solve(tmp_path)
    notary.sign(lesson)
    if foreign == "output":
        lesson.cells[1].outputs = [nbformat.v4.new_output("display_data", {"text/html": "<script></script>"})]
    else:
        lesson.metadata.widgets = {"state": "from elsewhere"}
    with opened(tmp_path) as folder:
        folder.replace(LESSON, folder.read(LESSON), nbformat.writes(lesson).encode())
    assert not notary.check_signature(nbformat.read(tmp_path / LESSON, 4))


def test_an_unusable_database_does_not_stop_the_update(tmp_path, monkeypatch):
    update(tmp_path, FIRST)
    solve(tmp_path)
    monkeypatch.setenv("JUPYTER_DATA_DIR", str(tmp_path / LESSON))
    update(tmp_path, SECOND)
    assert sources(tmp_path / LESSON)["text"] == "New text"
