"""A second build of the site replaces the first, and loses no file that someone has added or edited."""

import random
import shutil

import pytest

from labsupport.errors import LearnerError
from labsupport.publish.site import destination
from tests.publish.site.test_command import read_files, write_files
from tests.waiting import until

NAMES = [f"{folder}{name}" for folder in ("", "docs/", "lab/files/") for name in ("index.html", "a b.pdf", ".hidden")]


def build(tmp_path, files):
    shutil.rmtree(tmp_path / "built", ignore_errors=True)
    destination.prepare(tmp_path / "out")
    destination.replace(tmp_path / "out", write_files(tmp_path / "built", files), tmp_path / "course")
    return read_files(tmp_path / "out")


def backed_up(tmp_path):
    return set(read_files(tmp_path / "course").values())


def site_of_1_9_0(tmp_path, files):
    """Write a site with the earlier kind of manifest, and return once the file system's clock has advanced."""
    out = write_files(tmp_path / "out", files)
    manifest = out / destination.MANIFEST
    manifest.write_text("\n".join(sorted({name.partition("/")[0] for name in files})))
    until(lambda: (write_files(tmp_path, {"clock": "now"}) / "clock").stat().st_ctime_ns > manifest.stat().st_mtime_ns)
    return out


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


def test_an_untouched_site_of_1_9_0_is_replaced_without_a_trace(tmp_path):
    site_of_1_9_0(tmp_path, {"index.html": "old", "docs/gone.html": "old", "lab/files/gone.ipynb": "old"})
    new = {"index.html": "new", "docs/index.html": "new"}
    assert build(tmp_path, new) == new
    assert not (tmp_path / "course").exists() and not (tmp_path / "out/lab").exists()


def test_what_was_put_into_a_site_of_1_9_0_is_backed_up(tmp_path, capsys):
    earlier = write_files(tmp_path / "earlier", {"syllabus.pdf": "moved file", "handouts/1.pdf": "moved folder"})
    out = site_of_1_9_0(tmp_path, {"index.html": "old", "docs/index.html": "old", "docs/gone.html": "old"})
    write_files(out, {"index.html": "edited", "CNAME": "mine"})
    for name in ("syllabus.pdf", "handouts"):
        (earlier / name).rename(out / "docs" / name)
    new = {"index.html": "new", "docs/index.html": "new"}
    assert build(tmp_path, new) == new | {"CNAME": "mine"}
    assert backed_up(tmp_path) == {"edited", "moved file", "moved folder"}
    assert "docs/syllabus.pdf" in capsys.readouterr().out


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
