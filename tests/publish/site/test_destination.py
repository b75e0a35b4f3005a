"""A second build of the site replaces the first, and loses no file that someone has added or edited."""

import json
import random
import shutil

import pytest

from labsupport.documents import versions
from labsupport.errors import LearnerError
from labsupport.instructor.site import destination
from tests.publish.site.test_command import read_files, write_files

NAMES = [f"{folder}{name}" for folder in ("", "docs/", "lab/files/") for name in ("index.html", "a b.pdf", ".hidden")]


def build(tmp_path, files):
    shutil.rmtree(tmp_path / "built", ignore_errors=True)
    destination.prepare(tmp_path / "out")
    destination.replace(tmp_path / "out", write_files(tmp_path / "built", files), tmp_path / "course")
    return read_files(tmp_path / "out")


def backed_up(tmp_path):
    return set(read_files(tmp_path / "course").values())


@pytest.mark.parametrize("seed", range(20))
def test_any_sequence_of_builds_and_edits_loses_nothing_and_leaves_nothing_stale(tmp_path, seed):
    generator = random.Random(seed)
    site = build(tmp_path, {"index.html": "first"})
    added, edited = {}, set()
    for step in range(8):
        for name in generator.sample(NAMES, generator.randrange(2)):
            if name not in added and not (site.get(name) or "").startswith("mine"):
                text = f"mine {step}"
                write_files(tmp_path / "out", {name: text})
                (site if name in site else added)[name] = text
        new = {name: f"build {step}" for name in generator.sample(NAMES, 3)}
        if new.keys() & added:
            with pytest.raises(LearnerError, match="did not create"):
                build(tmp_path, new)
        else:
            edited |= {text for text in site.values() if text.startswith("mine")}
            build(tmp_path, new)
            site = new
        assert read_files(tmp_path / "out") == site | added
        assert backed_up(tmp_path) == edited


def test_whatever_a_build_replaces_in_a_site_of_1_9_0_is_backed_up_once(tmp_path, capsys):
    old = {"index.html": "old", "docs/same.html": "same", "docs/syllabus.pdf": "mine", "lab/gone.html": "gone"}
    # The manifest can be the newest file, for example in a copy of the folder.
    write_files(tmp_path / "out", old | {"CNAME": "name", destination.MANIFEST: "docs\nindex.html\nlab"})
    for text in ("new", "newer"):
        new = {"index.html": text, "docs/same.html": "same"}
        assert build(tmp_path, new) == new | {"CNAME": "name"}
        assert backed_up(tmp_path) == {"old", "mine", "gone"}
    assert capsys.readouterr().out.count("docs/syllabus.pdf") == 1


def test_a_build_cleans_up_after_an_interrupted_one(tmp_path, monkeypatch):
    build(tmp_path, {"docs/a.html": "first", "docs/b.html": "first"})
    move = shutil.move

    def move_one(source, target):
        move(source, target)
        raise KeyboardInterrupt

    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(shutil, "move", move_one)
        build(tmp_path, {"docs/a.html": "second", "docs/c.html": "second"})
    assert build(tmp_path, {"index.html": "third"}) == {"index.html": "third"}
    assert backed_up(tmp_path) == set()


def test_a_link_in_the_site_is_not_followed(tmp_path):
    build(tmp_path, {"docs/index.html": "first"})
    (tmp_path / "out/docs").rename(tmp_path / "elsewhere")
    (tmp_path / "out/docs").symlink_to(tmp_path / "elsewhere")
    with pytest.raises(LearnerError, match="did not create"):
        build(tmp_path, {"docs/index.html": "second"})
    build(tmp_path, {"index.html": "second"})
    assert read_files(tmp_path / "elsewhere") == {"index.html": "first"}


def test_only_the_edited_page_of_a_site_of_2_0_0_is_backed_up(tmp_path):
    manifest = json.dumps({name: [versions.digest(b"old")] for name in ("index.html", "docs/a.html", "docs/b.html")})
    old = {"index.html": "old", "docs/a.html": "edited", "docs/b.html": "old", "docs/syllabus.pdf": "mine"}
    write_files(tmp_path / "out", old | {destination.MANIFEST: manifest})
    assert build(tmp_path, {"index.html": "new"}) == {"index.html": "new", "docs/syllabus.pdf": "mine"}
    assert backed_up(tmp_path) == {"edited"}
