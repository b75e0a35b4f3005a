"""``update course.zip`` gives the new edition with all of the learner's work, or refuses and changes nothing."""

from __future__ import annotations

import io
import itertools
import json
import os
import random
import shutil
import unicodedata
import zipfile

import pytest

from labsupport import cli, environment, locations
from labsupport.documents import edition_files, versions
from labsupport.documents.conversion import UNEDITED
from labsupport.instructor.edition import edition
from labsupport.workspace import carry_over, commands, corrections, download
from tests.workspace.clones import commit, git, write
from tests.workspace.editions import ANSWER, FIRST, IDL, LESSON, OTHER_LESSON, SECOND, edit, notebook, snapshot, sources

CODE = {"labsupport/__main__.py": b"", download.VERSION_FILE: b'VERSION = "1.4.0"\n'}
OLD = FIRST | {"labsupport/check.py": b"old", "labsupport/gone/module.py": b"gone", "docs/gone.md": b"gone"}
NEW = SECOND | {
    "labsupport/check.py": b"new",
    "lessons/02_more.ipynb": notebook(task="pass"),
    "lessons/Untitled.ipynb": b"",
    "lessons/Übung.sh": b"#!/bin/sh",
}
OWN = dict.fromkeys(["raft.py", "labsupport/mine.py", ".venv/pyvenv.cfg", carry_over.PROGRESS_FILE], b"mine")


@pytest.fixture
def release(tmp_path, monkeypatch):
    """Return a function that builds or renews a small edition, and returns its zip file."""

    def build(files, name="course"):
        known = {}
        versions.add(known, {name: data for name, data in files.items() if name.startswith("lessons/") and data})
        shipped = {
            "labsupport/publish/released_versions.json": versions.dumps(known).encode(),
            f"{UNEDITED}/00_start_here.json": files[LESSON],
        }
        monkeypatch.setattr(edition, "given_out", lambda *_, **__: CODE | files | shipped)
        edition.write(tmp_path / name, ())
        return tmp_path / f"{name}.zip"

    return build


@pytest.fixture
def home(release, tmp_path, monkeypatch):
    """Return the folder of a learner who has worked in the first edition."""
    path = shutil.copytree(release(OLD).with_suffix(""), tmp_path / "my course")
    edit(path / LESSON, task=ANSWER)
    write(path, OWN)
    monkeypatch.setattr(locations, "working_folder", lambda: path)
    monkeypatch.setattr(environment, "enter", lambda _: None)
    monkeypatch.setattr(versions, "released", dict)
    monkeypatch.setattr(os, "fsync", lambda _: None)
    return path


def update(*arguments):
    return cli.main(["update", *map(str, arguments)])


def members(path):
    with zipfile.ZipFile(path) as archive:
        return {name.partition("/")[2]: archive.read(name) for name in archive.namelist()}


def zipped(files):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return data.getvalue()


def assert_updated(home):
    course = home.with_name("course")
    assert sources(home / LESSON) == sources(course / LESSON) | {"task": ANSWER}
    found = {str(path.relative_to(home)): data for path, data in snapshot(home).items()}
    expected = members(course.with_suffix(".zip")) | OWN
    different = {name for name, _ in found.items() ^ expected.items() if not name.startswith("backups/")}
    assert different == {LESSON, locations.RECORD_FILE}
    assert not (home / "labsupport/gone").exists()


REPACKED = {
    "as released": lambda name: f"course/{name}",
    "without a folder": lambda name: name,
    "macOS": lambda name: unicodedata.normalize("NFD", f"course 2/{name}").encode().decode("cp437"),
    "Windows": lambda name: f"course (1)/course/{name}".replace("/", "\\"),
}


@pytest.mark.parametrize("form", [*REPACKED, "unpacked", "unpacked into a folder"])
def test_any_form_of_the_download_is_applied_once(form, home, release, tmp_path, capsys):
    files = members(release(NEW)) | dict.fromkeys([".DS_Store", "__MACOSX/._README.md", "docs/Thumbs.db"], b"junk")
    path = tmp_path / "course (1)"
    if form in REPACKED:
        path.write_bytes(zipped({REPACKED[form](name): data for name, data in (files | {"docs/": b""}).items()}))
    else:
        write(path if form == "unpacked" else path / "course", files)
    before = (home / LESSON).read_bytes()
    assert update(path) == 0
    assert "lessons/02_more.ipynb: added." in capsys.readouterr().out
    assert_updated(home)
    assert list(snapshot(home / "backups").values()) == [before]
    assert os.access(home / "lessons/Übung.sh", os.X_OK)
    after = snapshot(home)
    assert update(path) == 0
    assert (snapshot(home), capsys.readouterr().out) == (after, "The lessons are up to date.\n")


def test_a_refusal_gives_its_reason_and_changes_nothing(home, release, tmp_path, capsys):
    files = members(release(NEW))

    def listing(name):
        manifest = json.loads(files[edition_files.MANIFEST]) | {name: versions.digest(b"text")}
        return zipped(files | {"content": b"text", edition_files.MANIFEST: json.dumps(manifest)})

    refused = [
        (b"", "cannot be unpacked"),
        (b"<html>Please log in", "cannot be unpacked"),
        (zipped(files)[:-100], "cannot be unpacked"),
        (zipped(files).replace(b"New text", b"Nex text"), "cannot be unpacked"),
        (zipped({"00_start_here.ipynb": files[LESSON]}), "`pack`"),
        (zipped(files | {IDL: b"edited"}), f"changed or damaged '{IDL}'"),
        (zipped({name: data for name, data in files.items() if name != IDL}), f"lacks '{IDL}'"),
        (zipped(files | {edition_files.MANIFEST: b"[1]"}), "list of files"),
        (zipped({f"{copy}/{name}": data for copy in "ab" for name, data in files.items()}), "several copies"),
        (zipped(files | {"..\\beside": b""}), "outside"),
        *((listing(name), "outside") for name in ("../beside", str(tmp_path / "beside"), ".venv/a", ".git/config")),
        (release({LESSON: SECOND[LESSON]}, "small").read_bytes(), OTHER_LESSON),
        (release(NEW | {download.VERSION_FILE: b'VERSION = "1.3.0"'}, "old").read_bytes(), "release 1.3.0"),
    ]
    for data, reason in refused:
        (tmp_path / "bad.zip").write_bytes(data)
        before = snapshot(tmp_path)
        assert update(tmp_path / "bad.zip") == 2
        assert reason in capsys.readouterr().err
        assert snapshot(tmp_path) == before
    assert update(tmp_path / "missing.zip") == 2 and "does not exist" in capsys.readouterr().err
    assert update(home) == 2 and "you have worked in that folder" in capsys.readouterr().err
    assert update() == 2 and "update PATH/TO/course.zip" in capsys.readouterr().err
    assert snapshot(tmp_path) == before
    (home / edition_files.MANIFEST).unlink()
    assert update(tmp_path / "course.zip") == 2 and "update --from" in capsys.readouterr().err


def test_a_skipped_edition_is_refused_but_an_instructor_can_revert_a_change(home, release, tmp_path, capsys):
    skipped = shutil.copy(release(NEW | {IDL: b"skipped"}), tmp_path / "skipped.zip")
    assert release(NEW).read_bytes() == release(NEW).read_bytes()
    assert update(release(NEW)) == 0
    assert update(skipped) == 2 and "earlier edition" in capsys.readouterr().err
    assert_updated(home)
    assert update(release(OLD)) == 0
    assert sources(home / LESSON) == sources(tmp_path / "course" / LESSON) | {"task": ANSWER}


def test_files_that_cannot_be_merged_are_kept_and_named(home, release, tmp_path, capsys):
    kept = {IDL: b"mine", "docs/gone.md": b"mine", OTHER_LESSON: b"{", "lessons/02_more.ipynb": notebook(own="mine")}
    write(home, kept | {"labsupport/check.py": b"print()"})
    course = tmp_path / "course"
    workflow = (course / edition_files.WORKFLOW).read_bytes().replace(b'LAB_REQUIRED: ""', b'LAB_REQUIRED: "02"')
    write(course, {edition_files.WORKFLOW: workflow, "syllabus.md": b"Week 2"})
    release(NEW)
    assert update(course) == 1
    printed = "".join(capsys.readouterr())
    assert all(name in printed for name in ("greeter.new-", "02_more.new-", OTHER_LESSON, "check.py", "syllabus.md"))
    assert {name: (home / name).read_bytes() for name in kept} == kept
    assert [path.read_bytes() for path in home.glob("backups/*/labsupport/*")] == [b"print()"]
    assert [(home / name).read_bytes() for name in ("labsupport/check.py", edition_files.WORKFLOW)] == [
        b"new",
        workflow,
    ]


def interrupted(path, step):
    """Run an update with Ctrl-C before the rename with this number, and return whether it got that far."""
    steps = itertools.count()
    replace = os.replace

    def replace_or_stop(*paths):
        if next(steps) == step:
            raise KeyboardInterrupt
        replace(*paths)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(os, "replace", replace_or_stop)
        return update(path) == 130


def test_no_rename_leaves_the_folder_without_a_package(home, release, monkeypatch):
    """SIGKILL runs no cleanup, and without a package the learner could not repeat the update."""
    path = release(NEW)
    replace = os.replace

    def replace_and_look(*paths):
        replace(*paths)
        assert (home / edition_files.MANIFEST).is_file()

    monkeypatch.setattr(os, "replace", replace_and_look)
    assert update(path) == 0
    assert_updated(home)


def test_an_interruption_at_any_step_leaves_the_old_package_and_can_be_resumed(home, release, tmp_path):
    path = release(NEW)
    start = shutil.copytree(home, tmp_path / "start")
    package = snapshot(home / "labsupport")
    step = 0
    while interrupted(path, step):
        assert snapshot(home / "labsupport") == package
        assert sources(home / LESSON)["task"] == ANSWER
        assert update(path) == 0
        assert_updated(home)
        shutil.rmtree(home)
        shutil.copytree(start, home)
        step += 1
    assert step > len(NEW)


@pytest.mark.parametrize("seed", range(4))
def test_generated_terms_keep_every_answer_and_deliver_every_correction(seed, home, release):
    generator = random.Random(seed)
    lessons = {name: sources(home.with_name("course") / name) for name in (LESSON, OTHER_LESSON)}
    typed = {LESSON: {"task": ANSWER}}
    for week in range(2, 10):
        name = generator.choice([name for name in lessons if (home / name).exists()])
        work = {generator.choice(["task", f"own-{week}"]): f"typed = {week}"}
        edit(home / name, **work)
        typed.setdefault(name, {}).update(work)
        corrected = generator.choice([name, *lessons, f"lessons/0{week}_more.ipynb"])
        cells = lessons.setdefault(corrected, {"text": "Text", "task": "pass"})
        cells[generator.choice(["text", "task", f"added-{week}"])] = f"corrected = {week}"
        files = {name: notebook(**cells) for name, cells in lessons.items()}
        path = release(files | {f"labsupport/week{week}.py": b"code"})
        if generator.random() < 0.4 and interrupted(path, generator.randrange(12)):
            continue
        assert update(path) == 0
        for name, cells in lessons.items():
            found = {key: text for key, text in sources(home / name).items() if corrections.HEADING not in text}
            assert found == cells | typed.get(name, {})
        assert [path.stem for path in home.glob("labsupport/week*")] == [f"week{week}"]
        assert {name: (home / name).read_bytes() for name in OWN} == OWN


def test_the_container_finds_the_zip_file_in_the_hosts_folder(home, release, monkeypatch):
    monkeypatch.setattr(locations, "IN_COMPOSE", True)
    monkeypatch.chdir(home / "lessons")
    shutil.copy(release(NEW), home)
    assert update(commands.DOCKER_UPDATE_ZIP.split()[-1]) == 0
    (home / "course.zip").unlink()
    assert_updated(home)


def test_an_edition_in_the_learners_own_repository_reaches_their_second_computer(home, release, tmp_path, monkeypatch):
    git(home, "init")
    commit(home, {})
    git(tmp_path, "clone", home.name, "laptop")
    laptop = tmp_path / "laptop"
    git(home, "remote", "add", "--fetch", "origin", str(laptop))
    git(home, "remote", "set-head", "origin", "--auto")
    git(home, "branch", "--set-upstream-to", "origin/HEAD")
    assert update(release(NEW)) == 0
    assert update() == 2
    assert_updated(home)
    commit(home, {})
    assert update() == 0
    assert_updated(home)
    edit(laptop / LESSON, own="mine = 1")
    monkeypatch.setattr(locations, "working_folder", lambda: laptop)
    assert update() == 0
    assert sources(laptop / LESSON) == sources(home / LESSON) | {"own": "mine = 1"}
