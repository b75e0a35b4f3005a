"""`clean` removes the course's downloads and nothing else. It runs in a stand-in course with its own home directory."""

from __future__ import annotations

import os
import re
import subprocess

import pytest

from labsupport import services
from labsupport.environment import clean, packages, program_cache
from labsupport.services.install import jars
from labsupport.services.lifecycle.jvm import MavenService

DOWNLOADS = (
    "jars/kafka-4.3.1/org/kafka.jar",
    "jars/kafka-4.3.1.labsupport-removing/rest.jar",
    "java/kafka-21b4f0bb0cac.jsa",
    f"programs/etcd-server-debian-12-x86_64/{program_cache.COMPLETE}",
    "programs/etcd-server-debian-12-x86_64.lock",
    "programs/rabbitmq-conda-17d70c3c/bin/half",
    "site/recordings/00_start_here-0123456789abcdef.json",
)
WORK = ("raft.py", "lessons/00_start_here.ipynb", "programs/mine/a.py", "java/A.java", "jars/mine-1.0/a", "site/a.html")


def create(folder, *names):
    for name in names:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(name)


def files_of(course):
    return {path for path in course.root.rglob("*") if path.is_file()}


def create_venv(course):
    create(course.venv, "bin/python", "lib/tiny.py")
    (course.venv / "pyvenv.cfg").write_text(f"home = /usr/bin\n{packages.RELOCATABLE}")


def run_clean(course, *options):
    """Run the command with the worst choice of a cache: the folder that has the learner's work."""
    return course.run("clean", *options, LAB_CACHE_DIR=str(course.root), PATH=os.defpath)


def test_clean_lists_first_and_then_removes_exactly_the_downloads(course):
    create(course.root, *WORK, "home/.cache/uv/wheel")
    (course.root / "jars" / "kafka-1.0").symlink_to(course.root / "lessons")
    work = files_of(course)
    create(course.root, *DOWNLOADS, "home/.cache/labsupport/packages/cpython-311-linux-x86_64-0123abcd/kazoo.py")
    create_venv(course)
    (course.venv / "lib" / "link").symlink_to(course.root / "lessons")
    everything = files_of(course)

    listed = run_clean(course).stdout
    assert f"MB  {course.venv}\n" in listed and ".cache/uv" in listed and "--yes" in listed
    assert files_of(course) == everything
    assert run_clean(course, "--yes").returncode == 0
    assert files_of(course) == work
    assert "nothing to remove" in run_clean(course, "--yes").stdout
    assert course.index.downloads == [] and not course.venv.exists()


@pytest.mark.parametrize(("name", "reason"), [("notes.txt", "contains notes.txt"), ("pyvenv.cfg", "did not create")])
def test_a_venv_that_may_be_the_learners_stays(course, name, reason):
    create_venv(course)
    create(course.venv, name)
    before = files_of(course)
    assert reason in run_clean(course, "--yes").stdout
    assert files_of(course) == before


@pytest.mark.long
def test_a_real_venv_is_removed_only_when_nothing_else_runs_from_it(begun):
    python = begun.venv / "bin" / "python"
    with subprocess.Popen([python, "-c", "import sys; sys.stdin.read()"], stdin=subprocess.PIPE) as kernel:
        refused = run_clean(begun, "--yes")
    assert refused.returncode == 2 and f"process {kernel.pid}" in refused.stderr
    caches = begun.root / "home" / "caches"
    create(caches / "labsupport", DOWNLOADS[0])
    assert begun.run("clean", "--yes", python=python, PATH=os.defpath, XDG_CACHE_HOME=str(caches)).returncode == 0
    assert not begun.venv.exists() and not list(caches.rglob("*.jar"))


def test_the_jars_of_every_java_system_are_recognized():
    names = [jars.place_of(kind.pin).name for kind in services.kinds() if issubclass(kind, MavenService)]
    assert names and all(re.fullmatch(clean.CACHE_ENTRIES["jars"], name) for name in names)
