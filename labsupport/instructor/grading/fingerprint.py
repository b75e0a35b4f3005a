"""Compute a hash of the course's files, which identifies the version of the course that produced a verdict."""

from __future__ import annotations

import importlib.util
from collections.abc import Sequence
from pathlib import Path

from labsupport import build
from labsupport.lessons import catalogue
from labsupport.questions import beside, question, reading


def fingerprint(modules: Sequence[str]) -> str:
    """Return a hash of 12 hexadecimal digits over all course files that can affect a verdict.

    Notebooks without test cells are left out, because the code to judge is sent to the worker, and opening a notebook
    can change it.

    Args:
        modules: The modules that hold the lessons, which may lie outside the package.
    """
    files = code_files(modules)
    if checks := catalogue.extra_checks():
        for path in checks.glob(f"*/{question.FILE_NAME}"):
            solved = reading.solved_notebook(path.parent)  # Only this file has the hidden tests.
            keys = {key for one in question.released(path.parent).questions for key in one.hidden_files}
            for file in filter(Path.is_file, [path, solved, *beside.with_keys(keys, solved.parent).values()]):
                files[file.relative_to(checks.parents[1]).as_posix()] = file
    return build.digest(files)


def code_files(modules: Sequence[str]) -> dict[str, Path]:
    """Return the files of the `fingerprint` that a running process cannot read again, because it has imported them."""
    files = build.code_files()
    for module in modules:
        spec = importlib.util.find_spec(module.partition(":")[0])
        if spec and spec.origin:
            files[module] = Path(spec.origin)
    if checks := catalogue.extra_checks():
        files |= {path.relative_to(checks).as_posix(): path for path in checks.rglob("*.py")}
    return files
