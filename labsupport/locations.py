"""Locate the course's files, in a checkout and in an installed package.

A checkout keeps lessons/, pyproject.toml and the lock beside the package, and learners work in its lessons/. A wheel
carries the same files inside the package. These stay read-only, and learners work on copies in a working folder.
"""

from __future__ import annotations

import os
import sys
from pathlib import Path

from labsupport.errors import LearnerError

PACKAGE = Path(__file__).resolve().parent
INSTALLED = (PACKAGE / "course_files").is_dir()
COURSE = PACKAGE / "course_files" if INSTALLED else PACKAGE.parent
PROGRAM = "labsupport" if INSTALLED else "python3 -m labsupport"  # Each command starts with this.
INSTRUCTORS_TOOLS = "labsupport/instructor/"  # A learners' edition has no file whose name starts with this.

DEFAULT_FOLDER = "distributed-systems"
RECORD_FILE = ".lab-course.json"  # Marks a working folder, and lists the versions of the files that it was given.
TOUR_FOLDER = "tour"  # The tour's notebooks are in this subfolder of lessons/ and of solutions/.
PROGRESS_FILE = ".lab-progress.jsonl"
COMPOSE_MOUNT = Path("/home/learner/host")  # docker-compose.yml mounts the course there.
IN_COMPOSE = COURSE == COMPOSE_MOUNT
# The Dockerfile names its environment in this variable, because a .venv in the mounted folder belongs to the host.
IMAGE_VENV_VARIABLE = "LAB_IMAGE_VENV"


def venv_of(checkout: Path) -> Path:
    """Return the folder of a checkout's Python environment."""
    return Path(os.environ.get(IMAGE_VENV_VARIABLE) or checkout / ".venv")


def has_instructors_tools() -> bool:
    """Return whether this copy has the grader. A clone and its wheel do, and a learners' edition does not."""
    return (PACKAGE / "instructor" / "__init__.py").is_file()


def is_checkout(folder: Path) -> bool:
    """Return whether `folder` is a clone or an unpacked copy of the course, with its own copy of the package."""
    return (folder / "labsupport" / "__main__.py").is_file() and (folder / "lessons").is_dir()


def is_course(folder: Path) -> bool:
    """Return whether `folder` is a checkout or a working folder."""
    return (folder / RECORD_FILE).is_file() or is_checkout(folder)


def notebooks_in(folder: Path) -> dict[str, Path]:
    """Return the notebooks of lessons/ or solutions/ by name, such as "04_nats.ipynb" or "tour/7_one_system.ipynb"."""
    paths = [*sorted(folder.glob("*.ipynb")), *sorted(folder.glob(f"{TOUR_FOLDER}/*.ipynb"))]
    return {path.relative_to(folder).as_posix(): path for path in paths}


def enclosing_course() -> Path | None:
    """Return the checkout or working folder that contains the current directory, if there is one."""
    if sys.platform == "emscripten":  # The browser edition has no such folder, and each look at its files is slow.
        return None
    try:
        here = Path.cwd()
        return next(filter(is_course, (here, *here.parents)), None)
    except OSError:  # The directory was removed, or a sandbox hides its parents.
        return None


def lessons_folder() -> Path:
    """Return the lessons/ folder of the course that contains the current directory, or else that directory."""
    if sys.platform == "emscripten" and Path.cwd().name == TOUR_FOLDER:  # The browser has only the files of lessons/.
        return Path("..")
    course = enclosing_course()
    return course / "lessons" if course else Path()


def course_file(name: str | os.PathLike[str]) -> Path:
    """Return the path of a file or folder of the lessons, whichever folder of the course the kernel started in.

    The search order is the current directory, your lessons/ folder, the folder above it, and the lessons that came with
    the package. If the file is in none of them, `name` is returned as a path, so opening it raises the usual error.

    Args:
        name: A relative path, such as "idl/greeter.proto" or "raft.py".

    >>> from labsupport import course_file
    >>> "service Greeter" in course_file("idl/greeter.proto").read_text()
    True
    """
    folders = (Path(), lessons_folder(), enclosing_course(), COURSE / "lessons")
    paths = [folder / name for folder in folders if folder]
    return next(filter(os.path.exists, paths), Path(name))


def find_working_folder() -> Path | None:
    """Return the folder whose lessons/ the learner works in, or None if there is none yet.

    An installed package looks in the current directory, in its parents, and then in ./distributed-systems.
    """
    if not INSTALLED:
        return COURSE
    here = Path.cwd()
    for folder in (here, *here.parents, here / DEFAULT_FOLDER):
        if is_course(folder):
            return folder
    return None


def working_folder() -> Path:
    """Return the folder whose lessons/ the learner works in.

    Raises:
        LearnerError: There is no such folder.
    """
    folder = find_working_folder()
    if folder is None:
        raise LearnerError(
            f"{Path.cwd()} is not inside a working folder of the course.",
            do="change to your working folder, or create one with `labsupport init`",
        )
    return folder
