"""Choose which stored answers the test suite judges at a commit, so that every answer gets its turn."""

from __future__ import annotations

import functools
import os
import pathlib
import subprocess
import zlib
from collections.abc import Iterable

SHARES = 22  # One share has about 80 answers.
ROOT = pathlib.Path(__file__).resolve().parents[1]


@functools.cache
def current_turn(root: pathlib.Path = ROOT) -> int:
    """Return LAB_ROTATION if it is set, or else the number of commits that have changed the package.

    A shallow clone cannot count commits, so it uses the package's Git ID. Without Git, the turn is 0.
    """
    if chosen := os.environ.get("LAB_ROTATION"):
        return int(chosen)
    if _git(root, "rev-parse", "--is-shallow-repository") == "true":
        return int(_git(root, "rev-parse", "HEAD:labsupport"), 16)
    return int(_git(root, "rev-list", "--count", "HEAD", "--", "labsupport") or 0)


def share_of(answers: Iterable[pathlib.Path], turn: int) -> list[pathlib.Path]:
    """Return the answers to judge in a turn. An answer's share depends only on its own name, so adding other answers
    does not make it miss its turn.
    """
    return [path for path in answers if zlib.crc32("/".join(path.parts[-3:]).encode()) % SHARES == turn % SHARES]


def _git(root: pathlib.Path, *arguments: str) -> str:
    """Return the output of a Git command, or "" if it fails or Git is not installed."""
    try:
        done = subprocess.run(["git", *arguments], cwd=root, capture_output=True, text=True)
    except FileNotFoundError:
        return ""
    return done.stdout.strip() if done.returncode == 0 else ""
