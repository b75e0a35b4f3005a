"""Derive from the text of the sources which modules of the package a test exercises.

The text shows more than the import statements do, such as the code of a child process and a driver's "module:function".
"""

from __future__ import annotations

import collections
import functools
import re
from pathlib import Path

from tests.selection.sources import ROOT, code_of, files_of

PACKAGE = ROOT / "labsupport"
# The lookbehinds skip the examples and the references in docstrings.
FROM_IMPORT = re.compile(r"(?<!>>> )from (labsupport[\w.]*) import (\([^)]*|[\w, ]+)")
IMPORTED = re.compile(r"(\w+)(?: as \w+)?")
DOTTED_NAME = re.compile(r"(?<!`)(?<!from )labsupport(?:\.\w+)+")
COMMAND = re.compile(r'\bcommand\(\s*"([\w-]+)",\s*"(labsupport[\w.]+)')
RUNS_A_COMMAND = re.compile(r'"labsupport",|-m labsupport |\bcli\.main\(|labsupport\.cli import .*\bmain\b')
# These name much of the package, but load only the export that their caller asks for.
LAZY_EXPORTERS = {PACKAGE / name for name in ("__init__.py", "authoring.py", "services/__init__.py")}


def exercises(test: Path, module: Path) -> bool:
    """Return whether a test file names a module, or a module that uses it.

    Following every import would lead from most tests to most modules. So an indirect user counts only for the tests
    of its own subpackage, or if it lies in the module's subpackage and the test file itself names it.
    """
    direct, inside, outside = _dependants(module)
    named = _named_by_test(test)
    if named & direct or _named_in(test) & inside:
        return True
    return any(ROOT / "tests" / _subpackage(user) in test.parents for user in named & outside)


@functools.cache
def _dependants(module: Path) -> tuple[set[Path], set[Path], set[Path]]:
    """Return a module with its direct users, with all users in its subpackage, and with those of the next ones too."""
    inside = _within_subpackages({module})
    outside = _within_subpackages(inside.union(*(_users()[used] for used in inside)))
    return {module} | _users()[module], inside, outside


def _within_subpackages(modules: set[Path]) -> set[Path]:
    """Return the modules, and those that use one of them at any depth without leaving its subpackage."""
    found: set[Path] = set()
    while modules := modules - found:
        found |= modules
        modules = {user for used in modules for user in _users()[used] if _subpackage(user) == _subpackage(used)}
    return found


@functools.cache
def _subpackage(module: Path) -> str:
    return module.relative_to(PACKAGE).parts[0]


@functools.cache
def _users() -> dict[Path, set[Path]]:
    """Map each module to the modules that name it."""
    users = collections.defaultdict(set)
    for module in set(PACKAGE.rglob("*.py")) - LAZY_EXPORTERS:
        for used in _named_in(module):
            users[used].add(module)
    return users


@functools.cache
def _named_by_test(test: Path) -> set[Path]:
    """Return the modules that a test file or its helpers name, or run as a command."""
    modules = {module for file in files_of(test) for module in _named_in(file)}
    if RUNS_A_COMMAND.search(code := code_of(test)):
        run = [module for word, module in _commands() if f'"{word}"' in code or f"labsupport {word}" in code]
        modules.update(*map(resolve, ["labsupport.__main__", "labsupport.cli", *run]))
    return modules


@functools.cache
def _commands() -> list[tuple[str, str]]:
    """Return the name and the module of each command."""
    return [command for file in PACKAGE.glob("cli/*.py") for command in COMMAND.findall(file.read_text("utf-8"))]


@functools.cache
def _named_in(file: Path) -> set[Path]:
    return {module for name in _dotted_names(file) for module in resolve(name)}


@functools.cache
def _dotted_names(file: Path) -> list[str]:
    code = COMMAND.sub("", file.read_text("utf-8"))  # The command line loads only the command that it runs.
    imported = [f"{module}.{name}" for module, names in FROM_IMPORT.findall(code) for name in IMPORTED.findall(names)]
    return imported + DOTTED_NAME.findall(code)


@functools.cache
def resolve(name: str, attribute: str = "") -> set[Path]:
    """Return the module that a dotted name lies in and, for an export, the module that the type stubs take it from."""
    path = ROOT.joinpath(*name.split("."))
    modules = {file for file in (path.with_suffix(".py"), path / "__init__.py") if file.is_file()}
    if not modules:
        return resolve(*name.rsplit(".", 1))
    if modules <= LAZY_EXPORTERS:
        exports = [export for stub in PACKAGE.glob("*.pyi") for export in _dotted_names(stub)]
        return modules.union(*(resolve(export) for export in exports if export.endswith(f".{attribute}")))
    return modules
