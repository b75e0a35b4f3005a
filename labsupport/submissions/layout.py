"""Work out how to import a submitted Python file, so that it runs as it did in the learner's folder.

A file is either a top-level module, whose own folder is on ``sys.path``, or part of a package, whose parent folder is.
Its import statements show which. The file is not parsed, so this code is safe to run outside the sandbox.
"""

from __future__ import annotations

import functools
import keyword
import pkgutil
from collections.abc import Iterable, Mapping
from pathlib import PurePosixPath
from typing import NamedTuple

from labsupport import imports
from labsupport.checks import answer_files
from labsupport.copying.packing import EVERYWHERE, INSTALLED

FALLBACK_NAME = "submitted_answer"  # A file or folder gets this name if Python cannot import it under its own.


class Placed(NamedTuple):
    """A submitted file that is ready to be imported.

    Attributes:
        module: The name to import, such as "raft" or "raft.node".
        files: The file, or its whole package, by path relative to the folder on ``sys.path``.
    """

    module: str
    files: dict[str, str]


def place(path: str, modules: Mapping[str, str], preferred_name: str = "") -> Placed:
    """Return how to import the file `path`, which is one of the submitted `modules`.

    Args:
        preferred_name: The name for a top-level module, unless the file imports that name or has it beside it.
    """
    file = PurePosixPath(path)
    source = modules[path]
    name = _importable(answer_files.module_names(file.stem)[-1])
    package = _package(file, modules)
    if package is None:
        taken = answer_files.imported_names(source) | _children(file.parent, modules.keys() - {path})
        if preferred_name and preferred_name not in taken:
            name = preferred_name
        return Placed(name, {f"{name}.py": source})
    folder, package_name = package
    files = answer_files.package(folder, package_name, modules)
    parts = [package_name, *file.parent.relative_to(folder).parts, name]
    sources = {place: modules[original] for place, original in files.items()}
    return Placed(".".join(parts).removesuffix(".__init__"), sources | {f"{'/'.join(parts)}.py": source})


def _package(file: PurePosixPath, modules: Mapping[str, str]) -> tuple[PurePosixPath, str] | None:
    """Return the folder and the name of the top-level package that a file belongs to, or None if it needs none."""
    imported = imports.find(modules[str(file)])
    folders = [file.parent]
    while folders[-1].name.isidentifier():
        folders.append(folders[-1].parent)
    children = {folder: _children(folder, modules) for folder in folders}
    others = [path for path in modules if path != str(file)]
    siblings = _children(file.parent, others)
    elsewhere = answer_files.providers(others)
    for one in imported:
        # These are a and b in "import a.b", "from a.b import c" and "from a import b".
        name, child, *_ = [*one.paths[0].split("."), ""]
        if not name or name in EVERYWHERE or not child.isidentifier():
            continue
        for folder in folders:
            if folder.name == name and {child, "__init__"} & children[folder]:
                return folder, name
        # An LMS drops the folder of files that are uploaded one by one.
        if child in siblings and name not in elsewhere and name not in _libraries():
            return file.parent, name
    dots = [len(one.module) - len(one.module.lstrip(".")) for one in imported if not one.package]
    levels = max(dots, default=int(file.stem == "__init__"))
    if not levels:
        return None
    while levels < len(folders) and str(folders[levels] / "__init__.py") in modules:
        levels += 1
    top = folders[:levels][-1]
    return top, _importable(top.name)


@functools.cache
def _libraries() -> frozenset[str]:
    """Return the names of the top-level modules that are installed."""
    return frozenset(module.name for module in pkgutil.iter_modules(INSTALLED))


def _children(folder: PurePosixPath, modules: Iterable[str]) -> set[str]:
    """Return the names of the modules and subfolders directly in a folder."""
    inside = [file.relative_to(folder) for file in map(PurePosixPath, modules) if folder in file.parents]
    return {name for file in inside for name in answer_files.module_names(file.parts[0].removesuffix(".py"))}


def _importable(name: str) -> str:
    is_reserved = keyword.iskeyword(name) or name in {*EVERYWHERE, *answer_files.COURSE_FOLDERS, "__main__"}
    return name if name.isidentifier() and not is_reserved else FALLBACK_NAME
