"""Find the files that an answer needs: modules submitted with the notebook, and files written by ``%%writefile``.

Only regular expressions look at the submitted text here, so this code is safe to run outside the sandbox.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Callable, Collection, Iterable, Mapping
from pathlib import PurePosixPath

MAX_MODULE_BYTES = 100_000  # The grader does not read a larger Python file.
MAX_MODULES = 50  # At most this many Python files are read from one submission.
# A submission may contain a copy of the whole course. Files in these course folders are ignored, because the grader
# uses its own copy.
COURSE_FOLDERS = frozenset({"labsupport", "tests", "solutions", "idl", "lab_checks"})
WRITEFILE = re.compile(r"\s*%%(?:writefile|file)[ \t]+(?P<append>(?:-a|--append)[ \t]+)?(?P<path>[^\n]+)\n?")
# Unlike `imports.find`, this matches whatever may name a module, even in prose. A learner's file that is attached in
# vain does no harm, but a missing one costs marks.
MENTION = re.compile(r"\b(?:from|import)[ \t]+([\w., \t]{1,200})|[\"' ]([\w/]{1,100})\.py\b")
# This matches the number that a browser or an LMS appends to a duplicate file name, as in "util (1)" or "util-1".
COPY_NUMBER = re.compile(r"(?: ?\(\d+\)|-\d+)$")
# An LMS puts the learner's name and a number or a time before a file's own name. This matches the end of that prefix.
# A single short number, as in "try_1_random", is part of the name that the learner chose.
LMS_PREFIX_END = re.compile(r"(?:_\d{3,}|anon_[A-Za-z0-9]+_\d+|(?<=\d)_\d+|-\d\d|_assignsubmission_file)(?=_.)")
# Editors and mail programs can change the case of the extension, or append a second one.
PYTHON_EXTENSION = re.compile(r"\.py(?:\.py|\.txt)?$", re.IGNORECASE)
PRODUCTION_VERSION = re.compile(r"(?:^|/)solutions/production/\d\d(?:\.\d+)?\.py$")


def is_module(path: str) -> bool:
    """Return whether a submitted file may be one of the learner's own modules."""
    if not PYTHON_EXTENSION.search(path) or PRODUCTION_VERSION.search(path):
        return False
    # The course's own solutions/ has no other Python files, so any file in a folder of that name is the learner's.
    folders = set(PurePosixPath(path).parts[:-1]) - {"solutions"}
    return not COURSE_FOLDERS & folders


def as_python_file(path: str) -> str:
    """Return a Python file's path with the plain extension ".py", and any other path unchanged."""
    return PYTHON_EXTENSION.sub(".py", path)


def module_names(stem: str) -> list[str]:
    """Return the names that a file may have had before a browser or an LMS renamed it, longest first."""
    original = COPY_NUMBER.sub("", stem)
    return [stem, original, *(original[prefix.end() + 1 :] for prefix in LMS_PREFIX_END.finditer(original))]


def written(sources: Iterable[str]) -> dict[str, str]:
    """Return the contents of the files that these cells write with ``%%writefile``, by relative path."""
    files: dict[str, str] = {}
    for source in sources:
        if magic := WRITEFILE.match(source):
            path = str(PurePosixPath(magic["path"].strip().strip("\"'")))
            earlier = files.get(path, "") if magic["append"] else ""
            files[path] = earlier + source[magic.end() :].removesuffix("\n") + "\n"
    return files


def needed(code: str, files: Mapping[str, str], home: str = "", own: Mapping[str, str] | None = None) -> dict[str, str]:
    """Return the submitted files that `code` imports or mentions by name, directly or through other such files.

    Args:
        code: The source that will run.
        files: The available files, by their paths in the submission.
        home: The folder in which the code ran. Of several modules with one name, the nearest to this folder is used.
        own: Files that take precedence, by their paths relative to `home`.

    Returns:
        Their contents, by the relative path under which the code expects them.
    """
    placed = {str(PurePosixPath(home, path)): text for path, text in (own or {}).items() if _is_harmless(path)}
    # Python prefers a package to a module of the same name, but here the module in `own` must win.
    hidden = {f"{path.removesuffix('.py')}/__init__.py" for path in placed}
    available = {path: text for path, text in files.items() if path not in hidden} | placed
    return read_needed(code, available, available.get, home)


def read_needed(code: str, paths: Collection[str], read: Callable[[str], str | None], home: str = "") -> dict[str, str]:
    """Return the same files as `needed`, but read only those that the code refers to.

    Args:
        code: The source that will run.
        paths: The paths of the available files.
        read: Returns the contents of the file with a given path, or None if it is unreadable.
        home: The folder in which the code ran.
    """
    found: dict[str, str] = {}
    seen: set[str] = set()
    data_files = {path.removeprefix(f"{home}/"): path for path in paths if not path.endswith(".py")}
    importable = providers(paths)
    start = PurePosixPath(home)
    unread = [(code, start)]
    while unread:
        text, importer = unread.pop()
        wanted = [(place, path, start) for place, path in data_files.items() if place in text]
        unseen = {name for name in importable.keys() - seen if name and name in text}
        for name in sorted(imported_names(text) & unseen) if unseen else ():
            seen.add(name)
            root = _nearest(importable[name], start, importer, text)
            if root == start or name not in sys.stdlib_module_names:
                wanted += [(place, path, root) for place, path in _module(root, name, paths).items()]
        for place, path, root in wanted:
            if place not in found and _is_harmless(place) and (content := read(path)) is not None:
                found[place] = content
                unread.append((content, root))
    return found


def imported_names(code: str) -> set[str]:
    """Return the names of the top-level modules that `code` may import or run as scripts."""
    return {name for match in MENTION.finditer(code) for name in re.findall(r"(?<![\w.])\w+", match[1] or match[2])}


def distance(start: PurePosixPath, folder: PurePosixPath) -> tuple[int, int]:
    """Return how many levels up, and then down, lead from `start` to another folder."""
    shared = max((len(above.parts) for above in (start, *start.parents) if folder.is_relative_to(above)), default=0)
    return len(start.parts) - shared, len(folder.parts) - shared


def package(folder: PurePosixPath, name: str, paths: Collection[str]) -> dict[str, str]:
    """Map the paths that the Python files in `folder` have as the package `name` to their submitted paths."""
    files = sorted(file for file in map(PurePosixPath, paths) if file.suffix == ".py" and folder in file.parents)
    exact = {name / file.relative_to(folder): str(file) for file in files}
    restored = {place.with_name(f"{module_names(place.stem)[-1]}.py"): path for place, path in exact.items()}
    return {str(place): path for place, path in (restored | exact).items()}


def providers(paths: Collection[str]) -> dict[str, dict[PurePosixPath, bool]]:
    """Map each module name to the folders that provide it. The flag is False for a mere subfolder of that name."""
    found: dict[str, dict[PurePosixPath, bool]] = {}
    for file in map(PurePosixPath, paths):
        if file.suffix != ".py":
            continue
        for folder in file.parents:
            found.setdefault(folder.name, {}).setdefault(folder.parent, False)
        if file.stem == "__init__":
            found[file.parent.name][file.parent.parent] = True
        for name in module_names(file.stem):
            found.setdefault(name, {})[file.parent] = True
    return found


def _nearest(
    roots: Mapping[PurePosixPath, bool], home: PurePosixPath, importer: PurePosixPath, code: str
) -> PurePosixPath:
    """Return the folder from which `code` most likely imported a module that each of `roots` provides.

    That is the working directory, or a folder that the code names (to add it to ``sys.path``), or else the nearest to
    the folder from which the code itself was imported.
    """

    def rank(root: PurePosixPath) -> tuple[object, ...]:
        is_named = "sys.path" in code and re.search(rf"""["'/]{re.escape(root.name)}/?["']""", code)
        return not (root == home and roots[root]), not is_named, distance(importer, root), root

    return min(roots, key=rank)


def _module(root: PurePosixPath, name: str, paths: Collection[str]) -> dict[str, str]:
    """Map the relative paths that ``import name`` may read from the folder `root` to their submitted paths."""
    found = package(root / name, name, paths)
    beside = [file for file in map(PurePosixPath, paths) if file.parent == root and file.suffix == ".py"]
    if named := [file for file in beside if name in module_names(file.stem)]:
        found[f"{name}.py"] = str(max(named, key=lambda file: (file.stem == name, file.stem)))
    return found


def _is_harmless(path: str) -> bool:
    """Return whether a path stays inside the answer's working directory and does not shadow the course's files."""
    parts = PurePosixPath(path).parts
    if not parts or len(path) > 200 or not path.isprintable() or path.startswith("/") or ".." in parts:
        return False
    return parts[0].removesuffix(".py") not in COURSE_FOLDERS
