"""Keep earlier versions of each notebook's text in backups/saved-text/, as notebooks without outputs.

Once a notebook has `MAX_VERSIONS` versions, each new one replaces an old one. The latest `RECENT_VERSIONS` always stay.
Of the others, the first to be removed is the one with the least text that its successor lacks, so typing does not push
out a deleted answer. A rename removes none, even if the new name has versions already.
"""

from __future__ import annotations

import contextlib
import functools
import itertools
import json
import math
import os
import re
from pathlib import Path
from typing import Any

from labsupport.documents import backups
from labsupport.files import SAVED_TEXT_FOLDER, locked, write_atomically

MAX_VERSIONS = 40
RECENT_VERSIONS = 15
CACHED_VERSIONS = 4 * MAX_VERSIONS  # A rename can join the versions of several notebooks.
FRAGMENT_LENGTH = 4  # Texts are compared as sets of substrings of this length.
VERSION_NAME = re.compile(r"version-(\d+)\.ipynb")
UNREADABLE_NAME = "unreadable.txt"
# Jupyter writes this metadata by itself. The state of widgets is an output.
GENERATED_IN_NOTEBOOK = {"widgets", "language_info", "signature", "orig_nbformat", "orig_nbformat_minor"}
GENERATED_IN_CELL = {"trusted", "execution", "collapsed", "scrolled"}


class SavedText:
    """The versions of one notebook. `name` is its path relative to `course`."""

    def __init__(self, course: Path, name: Path) -> None:
        self._root = course / backups.FOLDER / SAVED_TEXT_FOLDER
        self._folder = self._root / name.with_suffix("")
        self._notebook = course / name

    def versions(self) -> list[Path]:
        """Return the files of the stored versions, oldest first."""
        paths = [path for path in self._folder.glob("*.ipynb") if VERSION_NAME.fullmatch(path.name)]
        return sorted(paths, key=_number)

    def earlier_versions(self, present: Any) -> list[tuple[Path, list[str]]]:
        """Return the versions that differ from the notebook `present`, oldest first, each with its removed lines.

        Of consecutive versions that differ only in their folding or their kernel, this returns the last.

        Raises:
            ValueError: `present` is not the JSON of a notebook.
        """
        now = _edited_parts(_text_of(present))
        stored = {}
        for version in self.versions():
            with contextlib.suppress(ValueError):  # A damaged version cannot be opened.
                stored[version] = _edited_parts(_text_of(json.loads(version.read_bytes())))
        steps = itertools.pairwise([*stored.values(), now])
        oldest = next(iter(stored.values()), now)
        return [
            (version, _removed_lines(text, successor, oldest))
            for version, (text, successor) in zip(stored, steps, strict=True)
            if text not in (successor, now)
        ]

    def keep(self, notebook: Any) -> Path:
        """Store a notebook's text unless the latest version has the same, and return the version's file.

        Raises:
            ValueError: `notebook` is not the JSON of a notebook.
            OSError: The version cannot be written.
        """
        content = json.dumps(_text_of(notebook), indent=1, sort_keys=True, ensure_ascii=False)
        data = content.encode("utf-8", "backslashreplace")  # Half of a surrogate pair becomes a JSON escape.
        self._create_folder()
        with locked(self._folder):
            versions = self.versions()
            if versions and versions[-1].read_bytes() == data:
                return versions[-1]
            number = _number(versions[-1]) + 1 if versions else 1
            version = self._folder / f"version-{number}.ipynb"
            self._write(version, data)
            versions.append(version)
            if len(versions) > MAX_VERSIONS:
                _least_valuable(versions).unlink()
        return version

    def keep_file(self, data: bytes) -> None:
        """Store the text of a notebook's file. The latest file that is no valid notebook is stored as it is."""
        try:
            self.keep(json.loads(data))
        except ValueError:
            if data.strip():
                self._create_folder()
                with locked(self._folder):
                    self._write(self._folder / UNREADABLE_NAME, data)

    def move_to(self, target: SavedText) -> None:
        """Give the versions to the notebook's new name, where they follow any versions that this name has.

        Raises:
            OSError: A version cannot be moved. Each one is then under one of the two names.
        """
        unreadable = self._folder / UNREADABLE_NAME
        if not (self.versions() or unreadable.exists()):
            return
        target._create_folder()
        if self._folder.samefile(target._folder):  # The file system ignores the case of a name.
            return
        first, second = sorted([self._folder, target._folder])
        with locked(first), locked(second):
            offset = max(map(_number, target.versions()), default=0)
            for version in self.versions():
                version.rename(target._folder / f"version-{offset + _number(version)}.ipynb")
            if unreadable.exists() and not (target._folder / UNREADABLE_NAME).exists():
                unreadable.rename(target._folder / UNREADABLE_NAME)
        with contextlib.suppress(OSError):  # It may also hold the versions from a folder with the notebook's name.
            os.removedirs(self._folder)

    def _create_folder(self) -> None:
        self._folder.mkdir(parents=True, exist_ok=True)
        ignore_file = self._root / ".gitignore"
        if not ignore_file.exists():  # A working folder may be part of a repository with other ignore rules.
            write_atomically(ignore_file, "*\n")

    def _write(self, path: Path, data: bytes) -> None:
        """Write a file that is as private as its notebook, and read-only, since work in it would be pruned."""
        write_atomically(path, data)
        with contextlib.suppress(OSError):
            path.chmod(self._notebook.stat().st_mode & 0o444)


def names_below(course: Path, folder: Path) -> list[Path]:
    """Return the names that may have versions in a folder of the course, at any depth, and relative to that folder."""
    stored = course / backups.FOLDER / SAVED_TEXT_FOLDER / folder
    return [Path(f"{path.relative_to(stored)}.ipynb") for path in sorted(stored.rglob("*")) if path.is_dir()]


def _edited_parts(text: dict[str, Any]) -> dict[str, Any]:
    """Return a notebook's text without its kernel, and without the IDs and the folding of its cells."""
    cells = [{**_without(cell, {"id"}), "metadata": _without(cell["metadata"], {"jupyter"})} for cell in text["cells"]]
    return {"cells": cells, "metadata": _without(text["metadata"], {"kernelspec"})}


def _removed_lines(version: dict[str, Any], successor: dict[str, Any], oldest: dict[str, Any]) -> list[str]:
    """Return the lines of a version that the next one has changed or deleted, other than by typing on at their end.

    The lines that the oldest version has too come last, so that an answer is quoted and not its starter code.
    """
    before = {"".join(cell["source"]) for cell in version["cells"]}
    after = {"".join(cell["source"]) for cell in successor["cells"]}
    remaining = "\n".join(after - before)
    lines = [line.strip() for text in sorted(before - after) for line in text.splitlines()]
    given = {line.strip() for cell in oldest["cells"] for line in cell["source"]}
    return sorted((line for line in lines if line not in remaining), key=given.__contains__)


def _number(version: Path) -> int:
    return int(version.stem.removeprefix("version-"))


def _text_of(notebook: Any) -> dict[str, Any]:
    """Return a notebook with only the parts that people write."""
    try:
        return {
            "cells": [_text_of_cell(cell) for cell in notebook["cells"]],
            "metadata": _without(notebook.get("metadata", {}), GENERATED_IN_NOTEBOOK),
            "nbformat": notebook["nbformat"],
            "nbformat_minor": notebook["nbformat_minor"],
        }
    except (LookupError, TypeError, AttributeError) as error:
        raise ValueError(f"This is not a notebook: {error!r}") from None


def _text_of_cell(cell: dict[str, Any]) -> dict[str, Any]:
    text = {
        "cell_type": cell["cell_type"],
        "metadata": _without(cell.get("metadata", {}), GENERATED_IN_CELL),
        "source": "".join(cell["source"]).splitlines(keepends=True),
    }
    if "id" in cell:
        text["id"] = cell["id"]
    if cell["cell_type"] == "code":
        text.update(outputs=[], execution_count=None)
    return text


def _without(metadata: dict[str, Any], keys: set[str]) -> dict[str, Any]:
    return {key: value for key, value in metadata.items() if key not in keys}


def _least_valuable(versions: list[Path]) -> Path:
    """Return the version, other than the recent ones, whose removal loses the least text for its age.

    Consecutive saves that shorten the text count as one deletion, so that an answer that was erased bit by bit stays
    whole. Age is counted in saves, so that a night's break changes nothing.
    """
    texts = [_cell_texts(path, path.stat().st_mtime_ns) for path in versions]
    lengths = [sum(map(len, cells)) for cells in texts]
    is_shortened = [after < before for before, after in itertools.pairwise(lengths)]
    values = {}
    for index, version in enumerate(versions[:-RECENT_VERSIONS]):
        end = index + 1
        is_part_of_predecessor = index > 0 and _loss(texts[index], texts[index - 1]) < FRAGMENT_LENGTH
        if is_shortened[index] and not is_part_of_predecessor:
            while end < len(is_shortened) and is_shortened[end]:
                end += 1
        loss = max(_loss(texts[index], texts[index + 1]), _loss(texts[index], texts[end]))
        age = _number(versions[-1]) - _number(version)
        values[version] = loss / math.sqrt(age)
    return min(values, key=values.__getitem__)


@functools.lru_cache(maxsize=CACHED_VERSIONS)
def _cell_texts(version: Path, modified_ns: int) -> frozenset[str]:
    """Return each cell's source and metadata as strings. `modified_ns` only keeps the cache up to date."""
    try:
        notebook = _text_of(json.loads(version.read_bytes()))
    except ValueError:
        return frozenset()
    sources = ["".join(cell["source"]) for cell in notebook["cells"]]
    metadata = [json.dumps(part["metadata"]) for part in (notebook, *notebook["cells"]) if part["metadata"]]
    return frozenset(sources + metadata)


@functools.lru_cache(maxsize=CACHED_VERSIONS)
def _loss(before: frozenset[str], after: frozenset[str]) -> int:
    """Return how many fragments of the changed cells are gone. This is about the number of deleted characters."""
    return len(_fragments(before - after) - _fragments(after - before))


def _fragments(texts: frozenset[str]) -> set[str]:
    fragments = set()
    for text in filter(None, texts):
        for start in range(max(1, len(text) - FRAGMENT_LENGTH + 1)):
            fragments.add(text[start : start + FRAGMENT_LENGTH])
    return fragments
