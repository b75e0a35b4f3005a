"""Decide which of an instructor's files stay with the instructor, for every way of handing out the course.

Learners get neither submissions nor what an instructor's command has written. `signs` recognizes both, and a results
folder adds the files that it has on record. The course's own files, which `shipped` lists, are never in question.

A submission can have any files beside its notebook. So the folder that was graded stays out whole, and if no record
says which one that was, so does the outermost folder that the instructor has added around it.
"""

from __future__ import annotations

import contextlib
import dataclasses
import hashlib
import json
import os
import re
import shutil
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from pathlib import Path, PurePosixPath
from typing import NamedTuple

from labsupport.files import INCIDENT_FOLDER
from labsupport.lessons import catalogue
from labsupport.publish import shipped, signs
from labsupport.publish.signs import Kind

NOT_GIVEN_OUT = re.compile(rf"(^|/)(\.(?!devcontainer/)|__pycache__|{INCIDENT_FOLDER}/)|\.py[co]$")
TABLES = ("record/classes/*", "canvas*.csv", "moodle_*.csv", "changes.*")
NAMED_TABLE = re.compile(r"""^\s*(?:class_list|changes|marks) *= *["'](.+?)["']""", re.MULTILINE)  # See term.toml.
MAX_NAMED = 8  # A report names this many of the files that remain in a withheld folder.


@dataclasses.dataclass
class Survey:
    """What an instructor has added to the folders that learners get, by path relative to `root`.

    Attributes:
        withheld: The files and the folders that learners do not get. A folder's name ends with a slash.
        added: The other files, which learners may get.
        causes: For a folder that is withheld because of a submission in it, that file.
        examined: All the files that are withheld or added.
    """

    root: Path
    withheld: dict[str, Kind] = dataclasses.field(default_factory=dict)
    added: list[str] = dataclasses.field(default_factory=list)
    causes: dict[str, str] = dataclasses.field(default_factory=dict)
    examined: list[str] = dataclasses.field(default_factory=list)

    def kind_of(self, name: str) -> Kind | None:
        """Return why learners do not get a file or a folder, or None if they may."""
        return next((self.withheld[one] for one in (*_folders(name), name, f"{name}/") if one in self.withheld), None)

    def copy(self, folder: str, target: Path, without: Sequence[str]) -> None:
        """Copy a folder, except for what is withheld, and for the names that match a pattern in `without`."""
        unwanted = shutil.ignore_patterns(*without)

        def ignored(parent: str, entries: list[str]) -> set[str]:
            prefix = Path(parent).relative_to(self.root).as_posix()
            return unwanted(parent, entries) | {one for one in entries if self.kind_of(f"{prefix}/{one}")}

        shutil.copytree(self.root / folder, target, ignore=ignored)

    def report(self, given: Collection[str], freed: Collection[str] = ()) -> Iterator[str]:
        """Yield the lines that name what was left out, and which of the added files are among those `given` out.

        The `freed` files go out whatever the survey has found, and are not named here.
        """
        for name, kind in self.withheld.items():
            cause = f"its file {self.causes[name].removeprefix(name)}" if name in self.causes else "it"
            inside = [one for one in self.examined if one.startswith(name)] if name.endswith("/") else [name]
            rest = [one.removeprefix(name) for one in inside if one not in freed]
            if len(rest) == len(inside):
                yield f"left out {name}, because {cause} {kind.value}"
            elif rest:
                more = f" and {len(rest) - MAX_NAMED} more" if len(rest) > MAX_NAMED else ""
                yield f"left out the rest of {name} ({', '.join(rest[:MAX_NAMED])}{more}), because {cause} {kind.value}"
        added = [name for name in self.added if name not in freed]
        for names in _by_folder(name for name in added if name not in given):
            yield f"left out {names}, which no lesson of this edition needs"
        for names in _by_folder(name for name in added if name in given):
            yield f"included your {names}"


class _Graded(NamedTuple):
    """One file on a results folder's record: its path in the graded `folder`, and how it was passed to ``grade``."""

    name: str
    folder: str
    is_alone: bool
    with_folder: bool


def survey(root: Path, folders: Sequence[str] = shipped.FOLDERS) -> Survey:
    """Examine some folders of the course, or of an instructor's folder of lessons."""
    names = {name for folder in folders for name in _files_in(root, folder)}
    solved = {name for name in names if name.startswith("solutions/") and name.endswith(".ipynb")}
    own = shipped.among(names, root) | solved
    shared = {*(f"{folder}/" for folder in folders), *(folder for name in own for folder in _folders(name))}
    added = sorted(names - own)
    found = Survey(root, examined=added)
    if not added:
        return found

    results = [path.parent for pattern in ("record", "*/record") for path in root.glob(pattern)]
    for folder in sorted({folder for name in added for folder in _folders(name)}):
        for origin in signs.of_folder(root / folder):
            if origin is Kind.RESULTS:
                results.append(root / folder)
            if folder in shared:
                written = [path for path in (root / folder).iterdir() if signs.ENTRIES[origin].fullmatch(path.name)]
                found.withheld |= {f"{folder}{path.name}{'/' * path.is_dir()}": origin for path in written}
            else:
                found.withheld.setdefault(folder, origin)

    graded = _graded(results)
    tables = {_digest(path) for one in results for path in _tables(one)} - {""}
    for name in added:
        if found.kind_of(name):
            continue
        digest = _digest(root / name) if graded or tables else ""
        kind = Kind.RESULTS if digest in tables else _kind(root, name)
        if place := _graded_place(name, graded.get(digest, ()) if digest else (), kind):
            found.withheld[name if place in shared else place] = Kind.SUBMISSION
        elif kind is Kind.SUBMISSION:
            place = next((one for one in _folders(name) if one not in shared), name)
            found.withheld[place] = kind
            if place != name:
                found.causes[place] = name
        elif kind:
            found.withheld[name] = kind

    from_canvas = [name for name in added if signs.CANVAS_NAME.fullmatch(PurePosixPath(name).name)]
    downloads = {_folders(name)[-1] for name in from_canvas if found.withheld.get(name) is Kind.SUBMISSION}
    found.withheld |= {name: Kind.SUBMISSION for name in from_canvas if _folders(name)[-1] in downloads}

    outermost = [name for name in found.withheld if found.withheld.keys().isdisjoint(_folders(name))]
    found.withheld = {name: found.withheld[name] for name in sorted(outermost)}
    found.added = [name for name in added if not found.kind_of(name)]
    return found


def _kind(root: Path, name: str) -> Kind | None:
    path = root / name
    is_released = path.suffix == ".ipynb" and (path.parent / catalogue.CHECKS_FOLDER / f"l{path.stem}").is_dir()
    try:
        with path.open("rb") as stream:
            if is_released:  # An instructor's own lesson is named after a lesson.
                return Kind.MARKED if signs.is_marked(stream.read()) else None
            return signs.of_file(name, stream)
    except OSError:
        return Kind.UNREADABLE


def _graded_place(name: str, copies: Iterable[_Graded], kind: Kind | None) -> str:
    """Return the file or the folder that was passed to ``grade``, given the `copies` of a file on record, or "".

    Equal content is not enough, because learners send back the data files and modules that they were given.
    """
    for copy in copies:
        folder = name.removesuffix(copy.name)
        if name.endswith(f"/{copy.name}") and (kind is Kind.SUBMISSION or PurePosixPath(folder).name == copy.folder):
            return folder if copy.with_folder else name
        if copy.is_alone:
            return name
    return ""


def _graded(results: Iterable[Path]) -> Mapping[str, list[_Graded]]:
    """Return the submitted files that some results folders have on record, by digest."""
    graded: dict[str, list[_Graded]] = {}
    for manifest in (path for folder in results for path in folder.glob("record/*/*/download.json")):
        with contextlib.suppress(OSError, ValueError, LookupError, TypeError, AttributeError):
            download = json.loads(manifest.read_bytes())
            folder = download["folder"]
            with_folder = PurePosixPath(download["origin"]).name == folder
            for name, digest in download["files"].items():
                graded.setdefault(digest, []).append(_Graded(name, folder, len(download["files"]) == 1, with_folder))
    return graded


def _tables(results: Path) -> list[Path]:
    """Return a results folder's class lists and tables, of which the instructor may have other copies."""
    paths = [path for pattern in TABLES for path in results.glob(pattern)]
    with contextlib.suppress(OSError, ValueError):
        paths += [results / name for name in NAMED_TABLE.findall((results / "term.toml").read_text("utf-8"))]
    return paths


def _files_in(root: Path, folder: str) -> Iterator[str]:
    """Yield the files and the broken links below a folder. Like the website and the wheel, this follows links."""
    for parent, subfolders, files in os.walk(root / folder, followlinks=True):
        here = Path(parent)
        if here.is_symlink() and here.resolve() in (above.resolve() for above in here.parents):
            subfolders.clear()
            continue
        prefix = f"{here.relative_to(root).as_posix()}/"
        subfolders[:] = [name for name in subfolders if not NOT_GIVEN_OUT.search(f"{prefix}{name}/")]
        files = [one for one in files if os.path.isfile(here / one) or not os.path.exists(here / one)]
        yield from (prefix + one for one in files if not NOT_GIVEN_OUT.search(prefix + one))


def _folders(name: str) -> list[str]:
    """Return the folders around a file or a folder, the outermost first."""
    return [name[: slash.end()] for slash in re.finditer("/(?=.)", name)]


def _by_folder(names: Iterable[str]) -> list[str]:
    """Return one list for each folder, such as "lessons/data/a.csv, b.csv"."""
    folders: dict[str, list[str]] = {}
    for name in names:
        folder, _, file = name.rpartition("/")
        folders.setdefault(folder, []).append(file)
    return [f"{folder}/{', '.join(files)}" for folder, files in folders.items()]


def _digest(path: Path) -> str:
    """Return the SHA-256 of a file, or "" if it is empty or cannot be read."""
    digest = hashlib.sha256()
    with contextlib.suppress(OSError), path.open("rb") as stream:
        while block := stream.read(signs.HEAD_BYTES):
            digest.update(block)
        return digest.hexdigest() if stream.tell() else ""
    return ""
