"""An incident's folder never loses an edit, and is never handed in or given out."""

import random
import shutil
import subprocess
from pathlib import Path

import nbformat
import pytest

from labsupport.documents import versions
from labsupport.incidents import cards
from labsupport.incidents.catalogue import SCENARIOS
from labsupport.incidents.folder import IncidentFolder, notebook_directory, sources_in
from labsupport.instructor.edition.shelf import Shelf
from labsupport.instructor.grading.intake import submissions
from labsupport.instructor.site import recordings
from labsupport.submissions import pack
from labsupport.workspace import inventory

NAME = "12-seed-1"
FRESH = {"worker.py": b"work()\n", "settings.py": b"LIMIT = 1\n"}


@pytest.fixture
def folder(tmp_path, monkeypatch):
    notebook = tmp_path / "lessons" / "mine.ipynb"
    notebook.parent.mkdir()
    notebook.write_text("{}")
    monkeypatch.setenv("JPY_SESSION_NAME", str(notebook))
    opened = IncidentFolder(notebook_directory(), NAME)
    opened.hand_out(FRESH)
    yield opened
    opened.release()


@pytest.mark.parametrize("seed", range(5))
def test_an_edit_stays_in_place_or_the_learner_is_told_where_it_went(folder, seed):
    choose = random.Random(seed).choice
    fresh, edits, saved = dict(FRESH), {}, {}
    for step in range(40):
        action = choose(["edit", "edit", "new kernel", "course update", "start over", "originals deleted"])
        if action == "edit":
            name = choose([*fresh, "own.py"])
            edits[name] = b"not UTF-8 \xff %d" % step
            (folder.path / name).write_bytes(edits[name])
            assert f"+++ {name}" in folder.diff()
            continue
        if action == "course update":
            fresh[choose(list(fresh))] = b"version %d" % step
        if action == "originals deleted":
            shutil.rmtree(folder.path / ".original")
        folder.notes = [folder.restore()] if action == "start over" else []
        folder.hand_out(fresh)
        for name in [name for name in edits if sources_in(folder.path).get(name) != edits[name]]:
            assert action != "new kernel"
            saved[notebook_directory() / folder.notes[0].split("`")[1] / name] = edits.pop(name)
        assert not (edits and action == "start over")
        assert sources_in(folder.path) == fresh | edits
    assert saved and {path: path.read_bytes() for path in saved} == saved


def test_a_new_start_does_not_touch_a_file_that_may_be_open_in_the_editor(folder):
    before = (folder.path / "worker.py").stat()
    folder.hand_out(FRESH)
    after = (folder.path / "worker.py").stat()
    assert (after.st_ino, after.st_mtime_ns) == (before.st_ino, before.st_mtime_ns)


def test_a_second_kernel_gets_its_own_private_folder(folder):
    second = IncidentFolder(notebook_directory(), NAME)
    second.release()
    assert second.path != folder.path and second.path.name in second.notes[0]
    assert second.path.stat().st_mode & 0o077 == 0


def test_links_are_relative_to_the_notebook_and_absent_from_the_website(folder, tmp_path):
    page = cards.runbook(SCENARIOS["02"](1), folder, "127.0.0.1:1234").html()
    assert f'href="incident-files/{NAME}/worker.py"' in page
    (recorded,) = recordings._tidy([nbformat.v4.new_output("display_data", {"text/html": page})], tmp_path)
    assert "href" not in recorded.data["text/html"] and "worker.py" in recorded.data["text/html"]


def test_the_files_stay_out_of_git_submissions_editions_and_updates(folder, tmp_path):
    only = ["lessons/mine.ipynb"]
    assert list(pack._python_files(tmp_path / "lessons")) == []
    assert list(submissions.files_in(tmp_path, None)) == [Path(*only)]
    assert list(Shelf(tmp_path).paths) == only
    assert list(versions.files_in(tmp_path, "lessons")) == only
    found = inventory.take(tmp_path, tmp_path / "new")
    assert (found.movable, found.staying) == (only, ["lessons/incident-files"])
    subprocess.run(["git", "init", "-q"], check=True)
    assert subprocess.check_output(["git", "ls-files", "--others", "--exclude-standard"], text=True).split() == only
