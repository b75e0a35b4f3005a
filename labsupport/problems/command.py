"""Implement the `problems` command, which writes a printable paper and its key."""

from __future__ import annotations

import argparse
import secrets
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

from labsupport import files
from labsupport.errors import LearnerError, SetupError
from labsupport.problems import paper
from labsupport.problems.catalogue import FAMILIES

GUESSABLE_BELOW = 10**12
IGNORE_COMMENT = b"# An exam and its key are private. To commit them anyway, delete the next lines and keep this one."


def main(arguments: argparse.Namespace) -> int:
    """Write paper.html and key.html into the folder `arguments.out`."""
    seed = secrets.randbits(80) if arguments.seed is None else arguments.seed
    families = " ".join(arguments.families or FAMILIES).replace(",", " ").split()
    if not families:
        raise LearnerError("--families names no family.", do=f"choose from {', '.join(paper.FAMILIES)}")
    if arguments.minutes is not None and arguments.minutes <= 0:
        raise LearnerError(f"A paper cannot last {arguments.minutes} minutes.", do="pass a positive --minutes")
    pages = paper.render(seed, families, arguments.title, arguments.minutes)
    folder = arguments.out
    try:
        _write(
            folder, {folder / name: page.encode(errors="replace") for name, page in pages.items()}, arguments.replace
        )
    except OSError as error:
        raise SetupError(
            f"The paper cannot be written to {folder}.",
            cause=f"{error.strerror}: {error.filename or folder}",
            do="pass a new or writable folder to --out",
        ) from error
    print(f"Wrote {folder / 'paper.html'} and {folder / 'key.html'} with seed {seed}. Print them from a browser.")
    if abs(seed) < GUESSABLE_BELOW:
        print("Learners could guess this seed and generate the key. For an exam, omit --seed.", file=sys.stderr)
    return 0


def _write(folder: Path, contents: Mapping[Path, bytes], replace: bool) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    with files.locked(folder):
        # An existing key may be the only record of the seed of a paper that has been handed out.
        different = [path for path, content in contents.items() if path.exists() and path.read_bytes() != content]
        if different and not replace:
            raise LearnerError(
                f"{different[0]} already exists with other content, so nothing was written.",
                cause="the folder holds an earlier paper",
                do="choose another folder, or add --replace",
            )
        _keep_out_of_git(folder, [path.name for path in contents])
        for path, content in contents.items():
            files.write_atomically(path, content)


def _keep_out_of_git(folder: Path, names: Sequence[str]) -> None:
    """Make Git ignore these files, and nothing else, because the folder can also hold the instructor's own."""
    path = folder / ".gitignore"
    rules = path.read_bytes() if path.exists() else b""
    if IGNORE_COMMENT in rules:
        return
    if rules and not rules.endswith(b"\n"):
        rules += b"\n"
    lines = [IGNORE_COMMENT, *(f"/{name}".encode() for name in names)]
    files.write_atomically(path, rules + b"\n".join(lines) + b"\n")
