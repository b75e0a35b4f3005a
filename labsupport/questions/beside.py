"""Find the data files and helper modules beside a notebook that its code names."""

from __future__ import annotations

import base64
import hashlib
import posixpath
import re
from collections.abc import Collection, Mapping
from pathlib import Path

from labsupport import imports
from labsupport.questions.patterns import Patterns

IGNORED = re.compile(r"(?:^|/)(?:\.|__pycache__/)|^(?:lab_checks|production)/|\.ipynb$")
NAMES_NO_FILE = re.compile(r"^[ \t]*#.*| # [^\n]*| as \w+", re.MULTILINE)


def listed(folder: Path) -> dict[str, Path]:
    """Return the files in and below `folder`, other than notebooks and checks, by relative path."""
    paths = {path.relative_to(folder).as_posix(): path for path in sorted(folder.rglob("*"))}
    return {name: path for name, path in paths.items() if not IGNORED.search(name) and path.is_file()}


def named(
    code: str, files: Mapping[str, Path], scripts: Collection[str] = (), fitting: Collection[str] = ()
) -> dict[str, Path]:
    """Return those of `files` that `code` imports or has in a string, directly or through such a module.

    For the `scripts`, it is enough that the code runs them. For the `fitting` ones, it is enough that it has a pattern
    for them or names their folder, and for a module among them that it imports the package.
    """
    found: dict[str, Path] = {}
    while True:
        text = with_modules(code, found)
        patterns = Patterns(text)
        imported = imports.find(text)
        new = {
            name: files[name]
            for name in sorted(files.keys() - found.keys())
            if (_is_imported(name, imported, name in fitting) if name.endswith(".py") else _quotes(text, name))
            or (name in scripts and spells(text, name))
            or (name in fitting and patterns.reach(name))
        }
        if not new:
            return found
        found |= new


def with_modules(code: str, files: Mapping[str, Path]) -> str:
    """Return `code` followed by that of the modules among `files`, without comments and aliases."""
    modules = [path.read_text("utf-8", "replace") for path in files.values() if path.suffix == ".py"]
    return NAMES_NO_FILE.sub("", "\n".join([code, *modules]))


def _is_imported(name: str, imported: Collection[imports.Import], is_package_enough: bool) -> bool:
    top, *below = name.removesuffix(".py").split("/")
    words = {"__init__"}
    for one in imported:
        words.update(one.module.split("."), one.names.values())
    return any(one.package == top for one in imported) and (is_package_enough or words.issuperset(below))


def spells(code: str, name: str) -> bool:
    """Return whether `code` has a file's whole name in strings, or as an argument of a shell command or a magic."""
    argument = rf"^[ \t]*[!%].*\s(?:\./)?{re.escape(name)}(?!\S)"
    return _quotes(code, name) or bool(re.search(argument, code, re.MULTILINE))


def _quotes(code: str, name: str) -> bool:
    def is_quoted(text: str) -> bool:
        return bool(re.search(rf"""["'](?:\./|\{{\w+\}}/)?{re.escape(text)}/?["']""", code))

    # The code may also join the folder and the file's name, or every part of the path.
    spellings = ([name], filter(None, posixpath.split(name)), name.split("/"))
    return any(all(map(is_quoted, parts)) for parts in spellings)


def encoded(files: Mapping[str, Path]) -> dict[str, str]:
    """Return the files' contents in Base64."""
    return {name: base64.b64encode(path.read_bytes()).decode() for name, path in files.items()}


def key(name: str) -> str:
    """Return what stands for the name of a hidden test's file in the learners' edition."""
    return hashlib.sha256(name.encode()).hexdigest()[:12]


def with_keys(keys: Collection[str], solutions: Path) -> dict[str, Path]:
    """Return the files that have these keys, from the folder `solutions` or else from the lessons/ beside it."""
    files = listed(solutions.with_name("lessons")) | listed(solutions) if keys else {}
    return {name: path for name, path in files.items() if key(name) in keys}
