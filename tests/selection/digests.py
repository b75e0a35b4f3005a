"""Hash the manual separately from the other files on which the tests depend. Every clone gets the same hashes."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from labsupport import build
from labsupport.files import is_visible

MANUAL = ("README.md", "docs")
CODE = (
    "Dockerfile",
    "docker-compose.yml",
    "labsupport",
    "lessons",
    "pyproject.toml",
    "pytest_labsupport.py",
    "requirements.txt",
    "solutions",
    "tests",
)


def of_code(root: Path) -> str:
    return _digest(root, CODE)


def of_manual(root: Path) -> str:
    return _digest(root, MANUAL)


def _digest(root: Path, places: Iterable[str]) -> str:
    paths = [path for place in places for path in (root / place, *(root / place).rglob("*"))]
    names = [path.relative_to(root) for path in paths if path.is_file()]
    return build.digest({name.as_posix(): root / name for name in names if is_visible(name)})
