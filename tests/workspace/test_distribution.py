"""The real course reaches learners in parts, through Git, zip files and Docker, and their work moves with it."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import tarfile
import zipfile

import pytest
import yaml

from labsupport import cli, locations
from labsupport.documents import versions
from labsupport.errors import LearnerError
from labsupport.instructor.edition import edition, release
from labsupport.lessons import catalogue
from labsupport.workspace import carry_over, commands, merge
from labsupport.workspace.folder import opened
from tests.support import given
from tests.workspace.clones import commit, git, with_solutions, write
from tests.workspace.editions import ANSWER, FIRST, LESSON, SECOND, edit, sources

ROOT = locations.COURSE


@pytest.fixture(autouse=True)
def own_lessons_stay(monkeypatch):
    """Keep `release` from replacing the notebooks in this clone's lessons/, which may have a learner's answers."""
    monkeypatch.setattr(release, "outdated", dict)


def numbers_in(course):
    return sorted(path.name[:2] for path in course.glob("lessons/[0-9]*.ipynb"))


def run_update(course, *options):
    command = [sys.executable, "-m", "labsupport", "update", *options]
    done = subprocess.run(command, cwd=course, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_lessons_that_are_released_later_arrive_in_a_clone_and_in_a_new_zip_file(tmp_path):
    course = tmp_path / "course"
    learner = tmp_path / "learner"
    git(tmp_path, "init", "course")
    assert cli.main(["release", "--for-learners", str(course), "--lessons", "1"]) == 0
    assert "02_grpc.ipynb)" not in (course / "README.md").read_text() + (course / "lessons/CONCEPTS.md").read_text()
    commit(course, {"syllabus.md": b"Week 1"})
    git(tmp_path, "clone", "course", "learner")
    assert numbers_in(learner) == ["00", "01"]
    edit(learner / LESSON, **{"x-00-1": ANSWER})
    write(learner, {"raft.py": b"mine", "docs/notes.md": b"mine"})

    edition.write(course, catalogue.chosen_lessons("2-3,17"))
    commit(course, {})
    with zipfile.ZipFile(tmp_path / "course.zip") as archive:
        archive.extractall(tmp_path / "unpacked")
    [unpacked] = tmp_path.glob("unpacked/course-*")
    assert run_update(unpacked, "--from", learner).endswith(":\n  docs/notes.md\n")
    run_update(learner)
    for copy in (learner, unpacked):
        assert numbers_in(copy) == ["00", "01", "02", "03", "17"]
        assert sources(copy / LESSON) == sources(given.path(LESSON)) | {"x-00-1": ANSWER}
        assert (copy / "raft.py").read_text() == "mine"
        assert (copy / "syllabus.md").exists()

    with pytest.raises(LearnerError, match="has been edited"):
        edition.write(learner, catalogue.chosen_lessons(None))
    assert sources(learner / LESSON)["x-00-1"] == ANSWER


@pytest.mark.parametrize("numbers", ["", "42", "01-", "raft", "01-99"])
def test_an_invalid_selection_of_lessons_writes_nothing(tmp_path, numbers, capsys):
    assert cli.main(["release", "--for-learners", str(tmp_path / "course"), "--lessons", numbers]) == 2
    assert "no lesson" in capsys.readouterr().err
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize("is_moved", [False, True])
def test_a_working_folder_of_release_1_0_keeps_all_its_work(tmp_path, is_moved):
    old = tmp_path / "old"
    new = tmp_path / "new"
    with tarfile.open(ROOT / "tests/releases/aa70063/working_folder.tar.xz") as archive:
        write(old, {member.name: archive.extractfile(member).read() for member in archive if member.isfile()})
    if not is_moved:
        shutil.copytree(old, new)
    with opened(new) as folder:
        folder.update(versions.files_in(given.lessons().parent, "lessons"))
        if is_moved:
            carry_over.carry_over(old, folder)
    assert folder.problems == []
    solved = sorted(old.glob("lessons/*.ipynb"))[:18]  # The answer to the last lesson is in a file.
    assert len(solved) == 18
    for path in solved:
        cells = json.loads(path.read_bytes())["cells"]
        exercises = [cell for cell in cells if "exercise" in cell["metadata"].get("tags", [])]
        answers = {cell["id"]: versions.source_of(cell) for cell in exercises}
        found = sources(new / "lessons" / path.name)
        found = {key: text for key, text in found.items() if not text.startswith(merge.RESTORED_COMMENT)}
        assert found == sources(given.path(f"lessons/{path.name}")) | answers
    for name in ("raft.py", "sharded_store.py", carry_over.PROGRESS_FILE):
        assert (new / name).read_bytes() == (old / name).read_bytes()


def test_the_container_updates_a_clone_that_git_for_windows_made_on_the_host(tmp_path, monkeypatch, capsys):
    host = tmp_path / "host"
    git(tmp_path, "init", "origin")
    commit(tmp_path / "origin", with_solutions(FIRST))
    git(tmp_path, "-c", "core.autocrlf=true", "clone", "origin", "host")
    git(host, "commit", "--allow-empty", "-m", "Mine")
    edit(host / LESSON, task=ANSWER)
    for path in host.glob("*/*.ipynb"):  # Docker Desktop shows the files of a Windows folder as executable.
        path.chmod(0o777)
    git(host, "config", "core.fileMode", "false")
    commit(tmp_path / "origin", with_solutions(SECOND))

    service = yaml.safe_load((ROOT / "docker-compose.yml").read_text())["services"]["lab"]
    monkeypatch.setattr(locations, "working_folder", lambda: host)
    monkeypatch.setattr(locations, "IN_COMPOSE", True)
    mount = str(locations.COMPOSE_MOUNT)
    assert f".:{mount}" in service["volumes"]
    for name in [name for name in os.environ if name.startswith(("GIT_AUTHOR", "GIT_COMMITTER"))]:
        monkeypatch.delenv(name)
    for name, value in service["environment"].items():
        monkeypatch.setenv(name, value.replace(mount, str(host)))
    assert cli.main(["update"]) == 0
    assert sources(host / LESSON) == sources(tmp_path / "origin" / LESSON) | {"task": ANSWER}
    assert list(host.glob(f"backups/*/{LESSON}"))

    shutil.rmtree(host / ".git")
    assert cli.main(["update"]) == 2
    assert commands.DOCKER_UPDATE_FROM in capsys.readouterr().err
    assert commands.DOCKER_UPDATE_FROM in (ROOT / "docs/install.md").read_text()


def test_the_edition_leaves_out_the_instructors_own_project_and_copies_of_lessons(monkeypatch, tmp_path):
    monkeypatch.setattr(edition, "ROOT", tmp_path)
    kept = {LESSON}
    write(tmp_path, dict.fromkeys([*kept, "lessons/00_start_here-Copy1.ipynb", "lessons/raft.py"], FIRST[LESSON]))
    assert {name for name in edition.given_out() if name.startswith("lessons/")} == kept
