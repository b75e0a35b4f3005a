"""Find the files that an answer needs: modules submitted with the notebook, and files written by ``%%writefile``.

Only regular expressions look at the submitted text here, so this code is safe to run outside the sandbox.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Mapping
from pathlib import PurePosixPath

MAX_MODULE_BYTES = 100_000  # The grader does not read a larger Python file.
MAX_MODULES = 50  # At most this many Python files are read from one submission.
# A submission may contain a copy of the whole course. Files in these course folders are ignored, because the grader
# uses its own copy.
COURSE_FOLDERS = frozenset({"labsupport", "tests", "solutions", "idl", "lab_checks"})
WRITEFILE = re.compile(r"\s*%%(?:writefile|file)[ \t]+(?P<append>(?:-a|--append)[ \t]+)?(?P<path>[^\n]+)\n?")
IMPORT = re.compile(r"\b(?:from|import)[ \t]+([\w., \t]{1,200})|[\"' ]([\w/]{1,100})\.py\b")
# This matches the number that a browser or an LMS appends to a duplicate file name, as in "util (1)" or "util-1".
COPY_NUMBER = re.compile(r"(?: ?\(\d+\)|-\d+)$")


def is_module(path: str) -> bool:
    """Return whether a submitted file may be one of the learner's own modules."""
    # The course's own solutions/ has no Python files, so any file in a folder of that name is the learner's.
    folders = set(PurePosixPath(path).parts[:-1]) - {"solutions"}
    return path.endswith(".py") and not COURSE_FOLDERS & folders


def written(sources: Iterable[str]) -> dict[str, str]:
    """Return the contents of the files that these cells write with ``%%writefile``, by relative path."""
    files: dict[str, str] = {}
    for source in sources:
        if magic := WRITEFILE.match(source):
            path = str(PurePosixPath(magic["path"].strip().strip("\"'")))
            earlier = files.get(path, "") if magic["append"] else ""
            files[path] = earlier + source[magic.end() :].removesuffix("\n") + "\n"
    return files


def needed(code: str, files: Mapping[str, str]) -> dict[str, str]:
    """Return the submitted files that `code` imports or mentions by name, directly or through other such files.

    Args:
        code: The source that will run.
        files: The available files, by their paths in the submission. Of two files with one name, the later one is used.

    Returns:
        Their contents, by the relative path under which the code expects them.
    """
    return read_needed(code, files, files.get)


def read_needed(code: str, paths: Collection[str], read: Callable[[str], str | None]) -> dict[str, str]:
    """Return the same files as `needed`, but read only those that the code refers to.

    Args:
        code: The source that will run.
        paths: The paths of the available files.
        read: Returns the contents of the file with a given path, or None if it is unreadable.
    """
    found: dict[str, str] = {}
    seen: set[str] = set()
    unread = [code]
    while unread:
        text = unread.pop()
        wanted = [(path, path) for path in paths if not path.endswith(".py") and path in text]
        for name in imported_names(text) - seen:
            seen.add(name)
            wanted += [(place, path) for path in paths if (place := _as_module(name, path))]
        more = {}
        for place, path in wanted:
            if place not in found and _is_harmless(place) and (content := read(path)) is not None:
                more[place] = content
        found |= more
        unread += more.values()
    return found


def imported_names(code: str) -> set[str]:
    """Return the names of the top-level modules that `code` may import or run as scripts."""
    return {name for match in IMPORT.finditer(code) for name in re.findall(r"(?<![\w.])\w+", match[1] or match[2])}


def _as_module(name: str, path: str) -> str:
    """Return the relative path that the submitted file `path` must have so that ``import name`` finds it.

    Return an empty string if the file is neither the module `name` nor part of the package `name`.
    """
    file = PurePosixPath(path)
    if file.suffix != ".py":
        return ""
    if COPY_NUMBER.sub("", file.stem) == name:
        return f"{name}.py"
    # An LMS puts the learner's name and a number or a time before the file's own name.
    if re.fullmatch(rf".*(?:_\d+|-\d\d|_assignsubmission_file)_{name}", COPY_NUMBER.sub("", file.stem)):
        return f"{name}.py"
    if name in file.parts[:-1]:
        return "/".join(file.parts[file.parts.index(name) :])
    return ""


def _is_harmless(path: str) -> bool:
    """Return whether a path stays inside the answer's working directory and does not shadow the course's files."""
    parts = PurePosixPath(path).parts
    if not parts or len(path) > 200 or not path.isprintable() or parts[0] == "/" or ".." in parts:
        return False
    return parts[0].removesuffix(".py") not in COURSE_FOLDERS
