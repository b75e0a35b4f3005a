"""Create small Git repositories of a course, and work in them as a learner would."""

from __future__ import annotations

import subprocess

from labsupport.workspace import clone
from labsupport.workspace.folder import opened

CHECKOUT = {"labsupport/__main__.py": b"", ".gitignore": b".lab-*\n/backups/\n"}


def git(path, *arguments, check=True):
    return subprocess.run(["git", *arguments], cwd=path, check=check, capture_output=True, text=True).stdout


def write(path, files):
    for name, data in files.items():
        (path / name).parent.mkdir(parents=True, exist_ok=True)
        (path / name).write_bytes(data)


def commit(path, files):
    write(path, files)
    git(path, "add", ".")
    git(path, "commit", "--allow-empty", "-m", "Save")


def with_solutions(files):
    """Return the files of a full release whose lessons are `files`."""
    solved = {name.replace("lessons/", "solutions/"): data for name, data in files.items() if name.endswith(".ipynb")}
    return CHECKOUT | files | solved


def update(path):
    with opened(path) as folder:
        clone.update(folder)
    return folder
