"""Regenerate both locks and requirements.txt from pyproject.toml: ``.venv/bin/python -m tests.support.lock``.

Every package keeps its locked version unless its range excludes it, or ``--upgrade`` names it.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

from uv import find_uv_bin

from labsupport.environment import ROOT, pip_settings, requirements
from labsupport.files import write_atomically
from tests.support import copy_versions

COMMAND = ".venv/bin/python -m tests.support.lock"


def resolve(project: Path, previous: str, *options: str) -> str:
    """Return the text of a lock for a project's folder, which keeps the versions of `previous` where it can."""
    with tempfile.TemporaryDirectory() as folder:
        lock = Path(folder, "lock.txt")
        lock.write_text(previous, "utf-8")
        command = [
            *(find_uv_bin(), "pip", "compile", "pyproject.toml", "--group", "venv", "--output-file", str(lock)),
            *("--universal", "--python-version", f"3.{requirements.python_minors()[0]}", "--python", sys.executable),
            *("--generate-hashes", "--no-annotate", "--custom-compile-command", "see pyproject.toml", "--quiet"),
            # A user's uv.toml could otherwise write the address of their mirror into the lock.
            *("--no-emit-index-url", "--no-emit-find-links", "--no-emit-index-annotation"),
            *options,
        ]
        if subprocess.run(command, cwd=project, env=pip_settings.for_uv() | os.environ, check=False).returncode:
            sys.exit("No lock was changed, because uv could not resolve the ranges in pyproject.toml. See above.")
        return lock.read_text("utf-8")


def locks(project: Path, previous: str, upgrades: Sequence[str]) -> tuple[str, str]:
    """Return the texts of the lock with all extras and of the base lock, which takes its versions from the first."""
    everything = resolve(project, previous, "--all-extras", *(f"--upgrade-package={each}" for each in upgrades))
    return everything, resolve(project, everything)


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(COMMAND, description=__doc__)
    words = "move a package to its newest version, or with NAME==VERSION to that one; may be repeated"
    parser.add_argument("--upgrade", action="append", default=[], metavar="NAME", help=words)
    upgrades = parser.parse_args(arguments).upgrade
    known = {entry.name for entry in requirements.read_lock(requirements.FULL_LOCK)}
    if unknown := [each for each in upgrades if requirements.name_of(each) not in known]:
        parser.error(f"the locks have no package {unknown[0]}; check its spelling, or add it to pyproject.toml")

    paths = (requirements.FULL_LOCK, requirements.BASE_LOCK)
    for path, text in zip(paths, locks(ROOT, paths[0].read_text("utf-8"), upgrades), strict=True):
        is_same = text == path.read_text("utf-8")
        if not is_same:
            write_atomically(path, text)
        print(f"{path.name} is up to date" if is_same else f"wrote {path.name}")
    copy_versions.main()


if __name__ == "__main__":
    main()
