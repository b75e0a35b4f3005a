"""Find the data files and helper modules beside a notebook that its code names."""

from __future__ import annotations

import base64
import hashlib
import posixpath
import re
from collections.abc import Collection, Mapping
from pathlib import Path

from labsupport.checks import answer_files

IGNORED = re.compile(r"(?:^|/)(?:\.|__pycache__/)|^(?:lab_checks|production)/|\.ipynb$")
IMPORT = re.compile(r"^[ \t]*(?:from [\w.]+(?= import\b)|import [^#\n]+)", re.MULTILINE)
WHOLE_IMPORT = re.compile(r"^[ \t]*(?:from [\w.]+ )?import (?:\([^)]*\)|[^#\n]+)", re.MULTILINE)
NAMES_NO_FILE = re.compile(r"^[ \t]*#.*| # [^\n]*| as \w+", re.MULTILINE)
# This matches the fixed parts of a computed name, as in f"data/run-{n}.csv" or "data/*.csv".
PATTERN = re.compile(r"""["'](?:\./)?([\w/-]{3,})(?:\{[^{}\n]*\}|\*)([\w-]*\.\w+)["']""")


def listed(folder: Path) -> dict[str, Path]:
    """Return the files in and below `folder`, other than notebooks and checks, by relative path."""
    paths = {path.relative_to(folder).as_posix(): path for path in sorted(folder.rglob("*"))}
    return {name: path for name, path in paths.items() if not IGNORED.search(name) and path.is_file()}


def named(code: str, files: Mapping[str, Path], guessed: Collection[str] = ()) -> dict[str, Path]:
    """Return those of `files` that `code` imports or has in a string, directly or through such a module.

    For the names in `guessed`, it is enough that a computed name fits, that their package is imported, or that the
    code runs them as scripts.
    """
    found: dict[str, Path] = {}
    while True:
        code = NAMES_NO_FILE.sub("", code)
        new = {name: path for name, path in files.items() if name not in found and _names(code, name, name in guessed)}
        if not new:
            return found
        found |= new
        code += "".join("\n" + path.read_text("utf-8", "replace") for path in new.values() if path.suffix == ".py")


def _names(code: str, name: str, may_guess: bool) -> bool:
    if may_guess and spells(code, name):
        return True
    if name.endswith(".py"):
        top, *below = name.removesuffix(".py").split("/")
        words = {"__init__", *re.findall(r"\w+", "\n".join(WHOLE_IMPORT.findall(code)))}
        imported = answer_files.imported_names("\n".join(IMPORT.findall(code)))
        return top in imported and (may_guess or words.issuperset(below))
    is_computed = any(name.startswith(start) and name.endswith(end) for start, end in PATTERN.findall(code))
    return (may_guess and is_computed) or _quotes(code, name)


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
