"""Recognize a project that was submitted as a Python file, and turn it into one answer per milestone.

A file is a project if it defines what a milestone asks for, whatever its name. A file that is named after the project
may also import those definitions.

Only regular expressions look at the submitted text here, so this code is safe to run outside the sandbox.
"""

from __future__ import annotations

import dataclasses
import functools
import posixpath
import re
import sys
from collections.abc import Mapping, Sequence
from pathlib import PurePosixPath

from labsupport import imports
from labsupport.checks import answer_files
from labsupport.checks.exercise import Lesson
from labsupport.copying.packing import EVERYWHERE
from labsupport.lessons import catalogue
from labsupport.submissions import layout
from labsupport.submissions.assemble import Assembled
from labsupport.submissions.attempts import Part

# Learners mark the versions of a file with suffixes such as "_v2", "-final" and " (1)".
VERSION_SUFFIX = r"(?:[ _-]?(?:\(\d+\)|v?\d+|final|new|old|latest|fixed|updated|revised|draft|copy|backup)){0,4}"
# The course has modules with a project's name too, in lesson folders such as l10_raft.
COURSE_LESSON_FOLDER = re.compile(r"(?:^|/)labsupport/lessons/")
# This matches a class, or a function, variable or renamed import at the top level, and captures its name.
DEFINITION = re.compile(
    r"^(?:[ \t]*class|def|async def|from [\w.]+ import \w+ as)[ \t]+(\w+)|^(\w+)[ \t]*(?::[^=\n]*)?=(?!=)", re.MULTILINE
)


def lesson_of(path: str) -> Lesson | None:
    """Return the project that a file is named after, as "raft.py" and "jane_raft (1).py" are, or None."""
    name = PurePosixPath(answer_files.as_python_file(path.replace("/__init__.py", ".py"))).name
    if COURSE_LESSON_FOLDER.search(path) or is_test(path):
        return None
    projects = (lesson for lesson in catalogue.lessons() if lesson.project_file)
    return next((lesson for lesson in projects if _name_pattern(lesson).search(name)), None)


def is_test(path: str) -> bool:
    """Return whether a file is named like a test."""
    return bool(re.search(r"(?:^|_)tests?_", posixpath.basename(path), re.IGNORECASE))


def is_main_file(path: str, number: str) -> bool:
    """Return whether a file or its package has exactly the name that the project with this lesson number states."""
    lesson = lesson_of(path)
    names = answer_files.module_names(PurePosixPath(path.replace("/__init__.py", ".py")).stem)
    return lesson is not None and lesson.number == number and lesson.project_file.removesuffix(".py") in names


@functools.lru_cache(maxsize=2 * answer_files.MAX_MODULES)
def defined(source: str) -> frozenset[str]:
    """Return the names that a Python file defines. It need not be valid in the grader's version of Python."""
    return frozenset(first or second for first, second in DEFINITION.findall(source))


def priority(path: str) -> tuple[bool, bool, int]:
    """Return the key by which to sort Python files if only some can be read: projects first, then shallow paths."""
    return lesson_of(path) is None, "lessons/examples/" in path, path.count("/")


def named_like_notebook(name: str) -> str:
    """Replace the project's name in a file name with its notebook's name, and return any other name unchanged.

    The rules that find a learner's name in the name of a notebook then apply to project files too.
    """
    lesson = lesson_of(name)
    return _name_pattern(lesson).sub(lesson.notebook, answer_files.as_python_file(name)) if lesson else name


def is_project(lesson: Lesson, path: str, source: str) -> bool:
    """Return whether a Python file answers a milestone of `lesson`."""
    if not lesson.project_file or COURSE_LESSON_FOLDER.search(path):
        return False
    named = lesson_of(path)
    if named and named.number == lesson.number:
        return any(_may_provide(source, name) for exercise in lesson.exercises for name in exercise.takes)
    names = defined(source)
    return any(names.issuperset(exercise.takes) for exercise in lesson.exercises)


def imported(answer: Assembled, path: str, modules: Mapping[str, str]) -> Assembled:
    """Return `answer` with the code and the files that import its objects from the submitted file `path`.

    If a project has one file per class, the other classes come from the files beside this one. The files are imported,
    so their ``if __name__ == "__main__":`` blocks do not run.
    """
    providers: dict[str, list[str]] = {}
    for name in answer.takes:
        providers.setdefault(_provider(name, answer.takes, path, modules), []).append(name)
    if absent := providers.get(""):
        missing = f"the Python file does not define {', '.join(absent)}"
        return Assembled(answer.exercise, missing=missing, takes=answer.takes)
    lines = []
    own: dict[str, str] = {}
    for provider, names in providers.items():
        lesson = lesson_of(provider)
        placed = layout.place(provider, modules, lesson.project_file.removesuffix(".py") if lesson else "")
        lines.append(f"from {placed.module} import {', '.join(names)}")
        own |= placed.files
    loader = "\n".join(lines)
    # The file raft/raft.py must not hide its own package.
    packages = {place.partition("/")[0] for place in own if "/" in place}
    files = answer_files.needed(loader, modules, posixpath.dirname(path), own)
    files = {place: text for place, text in files.items() if place.removesuffix(".py") not in packages}
    if packages:
        # A package's folder is not on sys.path, so raft/logging.py does not hide the standard module either.
        standard = sys.stdlib_module_names - packages
        files = {place: text for place, text in files.items() if re.split(r"[/.]", place)[0] not in standard}
    return dataclasses.replace(answer, parts=(Part("import", loader),), files=files, checked_file="")


def _provider(name: str, wanted: Sequence[str], path: str, modules: Mapping[str, str]) -> str:
    """Return the file from which to import `name`: `path`, a file beside it, or an empty string if there is none."""
    own = defined(modules[path]).intersection(wanted)
    if name in own:
        return path
    is_imported = any(name in (one.module, *one.names, *one.names.values()) for one in imports.anywhere(modules[path]))
    if own and not is_imported:
        for other in sorted(modules, key=lambda other: (len(other), other)):
            names = defined(modules[other]) if posixpath.dirname(other) == posixpath.dirname(path) else frozenset()
            if name in names and own.isdisjoint(names):  # A file that defines the same classes is another version.
                return other
    return path if _may_provide(modules[path], name) else ""


def _may_provide(source: str, name: str) -> bool:
    """Return whether a file mentions `name`, or imports all names from another of the learner's modules."""
    starred = {one.package for one in imports.find(source) if "*" in one.names and not one.indent}
    return bool(re.search(rf"\b{name}\b", source) or starred - EVERYWHERE)


def _name_pattern(lesson: Lesson) -> re.Pattern[str]:
    """Match the project's name at the end of a file name, with any version suffix but without the extension."""
    stem = re.escape(PurePosixPath(lesson.project_file).stem)
    return re.compile(rf"(?<![^\W_])(?:my[ _-])?{stem}{VERSION_SUFFIX}(?=\.py$)", re.IGNORECASE)
