"""Implement the commands that create and update a working folder: ``lab``, ``init`` and ``update``."""

from __future__ import annotations

import argparse
import shlex
import sys
from pathlib import Path

from labsupport import formats, locations
from labsupport.documents import conversion, edition_files
from labsupport.errors import LabError, LearnerError
from labsupport.formats import version_numbers
from labsupport.workspace import carry_over, clone, contents, download, in_place
from labsupport.workspace.folder import Folder, opened
from labsupport.workspace.repository import Repository, is_clone

DOCKER_UPDATE_ZIP = "docker compose run --rm lab python3 -m labsupport update course.zip"
DOCKER_UPDATE_FROM = (
    "docker compose run --rm --build -v OLD_FOLDER:/old:ro lab python3 -m labsupport update --from /old"
)


def folder_for_lab() -> Path:
    """Return the folder that ``lab`` serves. That of an installed course is first created or updated."""
    path = locations.find_working_folder()
    if path is None:
        path = Path(locations.DEFAULT_FOLDER).absolute()
        if path.is_dir() and any(not entry.name.endswith(".partial") for entry in path.iterdir()):
            raise LearnerError(
                f"{path} already exists, and is not a working folder of the course.",
                do=f"run the command in another directory, or add the lessons to it with `labsupport init {path.name}`",
            )
        _create(path)
    elif not locations.is_checkout(path):
        try:
            with opened(path) as folder:
                _update_from_package(folder)
            _report(folder)
        except LabError as error:  # The old lessons still work, so a failed update must not lock the learner out.
            print(error, file=sys.stderr)
    return path


def init(arguments: argparse.Namespace) -> int:
    """Run ``init``: create a working folder, or add the lessons to an existing directory."""
    path = arguments.folder.absolute()
    if locations.is_checkout(path):
        raise LearnerError(f"{path} is a copy of the course, and already has the lessons.", do="name another folder")
    status = _create(path)
    print(f"Open its lessons/ in your editor, or run: cd {shlex.quote(str(path))} && labsupport lab")
    return status


def update(arguments: argparse.Namespace) -> int:
    """Run ``update``. Return 1 if a file could not be updated."""
    path = locations.working_folder()
    source = carry_over.find_course(arguments.source, path) if arguments.source else None
    new = None
    if arguments.edition:
        new = download.read(path / arguments.edition if locations.IN_COMPOSE else arguments.edition)
        in_place.require_applicable(new, path)
    with opened(path) as folder:
        if new is not None:
            in_place.update(folder, new)
        elif not locations.is_checkout(path):
            _update_from_package(folder)
        elif source is not None:
            _learn_checkout(folder)
        elif is_clone(path):
            clone.update(folder)
        elif edition_files.read_manifest(path):
            docker = f"save the new zip file in your course folder, and run `{DOCKER_UPDATE_ZIP}`"
            native = f"download the new zip file, and run `{locations.PROGRAM} update PATH/TO/course.zip`"
            raise LearnerError(
                "Your course came as a zip file, so it cannot fetch a new version itself.",
                do=docker if locations.IN_COMPOSE else native,
            )
        elif locations.IN_COMPOSE:
            raise LearnerError(
                "Your course folder is not a Git clone, so it cannot fetch a new version of the course.",
                do=f"unpack the new version into another folder, and run `{DOCKER_UPDATE_FROM}` there",
            )
        else:
            command = f"python3 -m labsupport update --from {shlex.quote(str(path))}"
            raise LearnerError(
                f"{path} is not a Git clone, so it cannot fetch a new version of the course.",
                do=f"unpack the new version into another folder, and run `{command}` there",
            )
        if source is not None:
            carry_over.carry_over(source, folder)
    if not (folder.changed or folder.notes or folder.problems):
        print("The lessons are up to date.")
    return _report(folder)


def _create(path: Path) -> int:
    with opened(path) as folder:
        _update_from_package(folder)
    print(f"Your working folder is {path}.")
    folder.changed = 0  # Adding the files of a new folder is not worth a line of its own.
    return _report(folder)


def _update_from_package(folder: Folder) -> None:
    if version_numbers(folder.record.version) > version_numbers(formats.VERSION):
        raise LearnerError(
            f"{folder.path} has the lessons of labsupport {folder.record.version}, and this is {formats.VERSION}.",
            cause="an older installation of the course ran this command",
            do="install the newer version; the folder has not been changed",
        )
    files = contents.files()
    if is_clone(folder.path) and Repository(folder.path).optional("ls-files", "--unmerged"):
        folder.learn(files)
        clone.resolve_conflicts(folder, files)
    folder.update(files)


def _learn_checkout(folder: Folder) -> None:
    """Record a checkout's lessons as the course made them. The learners' edition lists its own versions."""
    import nbformat  # This import is slow, and `lab` does not need it.

    lessons = {}
    for name, path in locations.notebooks_in(folder.path / "solutions").items():
        # `learners_text` would refuse conventions that earlier releases accepted.
        notebook = nbformat.from_dict(conversion.marked(path.read_text("utf-8")))
        lessons[f"lessons/{name}"] = f"{nbformat.writes(notebook)}\n".encode()
    folder.learn(lessons)


def _report(folder: Folder) -> int:
    """Print what an update did, and return the command's exit status."""
    if folder.changed:
        print(f"Updated {folder.changed} file(s) that you had not edited.")
    for note in folder.notes:
        print(note)
    for problem in folder.problems:
        print(problem, file=sys.stderr)
    return 1 if folder.problems else 0
