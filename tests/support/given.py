"""The course's files as learners receive them.

A learner runs these tests in the clone in which they solve the exercises. So no test may read a notebook in lessons/,
list that folder or start a kernel in it. Its examples/, idl/ and images/ are sources, of which Git's files count.
"""

from __future__ import annotations

import functools
import importlib.util
import shutil
import subprocess
import tempfile
from pathlib import Path

from labsupport import locations
from labsupport.documents import conversion, edition_files
from labsupport.instructor.edition import glossary
from labsupport.lessons import catalogue

ROOT = Path(__file__).resolve().parents[2]
TEMPORARY = tempfile.gettempdir()  # A test may change TMPDIR, and then expect its folder to stay empty.
SOURCE_FOLDERS = ("examples", "idl", "images")


@functools.cache
def path(name: str) -> Path:
    """Return an unedited notebook, such as "lessons/04_nats.ipynb". The file lasts as long as this process."""
    target = Path(_scratch().name, name)
    target.parent.mkdir(parents=True, exist_ok=True)
    solved = ROOT / "solutions" / name.removeprefix("lessons/")
    target.write_text(conversion.learners_text(solved.read_text("utf-8")), "utf-8")
    return target


@functools.cache
def notebook_names() -> list[str]:
    return [f"lessons/{name}" for name in locations.notebooks_in(ROOT / "solutions")]


@functools.cache
def lessons() -> Path:
    """Return an unedited lessons/ folder, which the tests of this process share."""
    for name in notebook_names():
        path(name)
    folder = Path(_scratch().name, "lessons")
    for name in files():
        if name.startswith("lessons/") and name not in notebook_names():
            (folder.parent / name).parent.mkdir(exist_ok=True)
            shutil.copy(ROOT / name, folder.parent / name)
    (folder / edition_files.GLOSSARY).write_text(glossary.page(sorted(ROOT.glob("solutions/*.ipynb"))), "utf-8")
    return folder


def source_of(name: str) -> Path:
    """Return the unedited version of one of the `files`."""
    return path(name) if name in notebook_names() else ROOT / name


def copy_course(target: Path, *left_out: str) -> Path:
    """Copy the course to a folder and return it, without the files whose names start with one of `left_out`."""
    for name in files():
        if not name.startswith(left_out):
            (target / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(source_of(name), target / name)
            if name.startswith("labsupport/") and name.endswith(".py"):
                _copy_bytecode(ROOT / name, target / name)
    return target


def _copy_bytecode(module: Path, copy: Path) -> None:
    """Spare a copy from compiling the module again. Python accepts the bytecode while the source keeps its time."""
    compiled = Path(importlib.util.cache_from_source(module))
    if compiled.is_file():
        shutil.copystat(module, copy)
        (copy.parent / "__pycache__").mkdir(exist_ok=True)
        shutil.copy(compiled, copy.parent / "__pycache__")


@functools.cache
def files() -> list[str]:
    """Return the names of the course's files, committed or not, without the files that a learner has added."""
    tracked = _git_files("--cached")
    added = _git_files("--others", "--exclude-standard")
    projects = {lesson.project_file for lesson in catalogue.lessons()}
    beside_notebooks = {f"lessons/{name}" for name in (*edition_files.LESSON_PAGES, *edition_files.LESSON_TESTS)}
    sources = tuple(f"lessons/{name}/" for name in SOURCE_FOLDERS)
    # The guides have learners write projects and reports at the top level, and learners may commit their projects.
    names = {name for name in tracked if name.startswith(sources) or not name.startswith("lessons/")} - projects
    names |= {name for name in added if name.startswith(("docs/", "labsupport/", "solutions/", "tests/"))}
    return sorted({name for name in names | beside_notebooks if (ROOT / name).is_file()} | {*notebook_names()})


def _git_files(*options: str) -> list[str]:
    """Return Git's list of files. In a copy without Git, all files count as tracked."""
    if not (ROOT / ".git").exists():
        generated = (".venv", "backups")
        tops = [top for top in ROOT.iterdir() if top.name not in generated and not top.name.endswith("_cache")]
        found = [one for top in tops for one in (top, *top.rglob("*")) if "__pycache__" not in one.parts]
        return [one.relative_to(ROOT).as_posix() for one in found]
    listed = subprocess.run(["git", "ls-files", "-z", *options], cwd=ROOT, capture_output=True, text=True, check=True)
    return list(filter(None, listed.stdout.split("\0")))


@functools.cache
def _scratch() -> tempfile.TemporaryDirectory:
    return tempfile.TemporaryDirectory(prefix="given-", dir=TEMPORARY)
