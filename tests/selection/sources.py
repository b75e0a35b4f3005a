"""Read the code behind a test file without importing it, because its libraries may not be installed yet."""

from __future__ import annotations

import ast
import functools
import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# A string names a module in `python -m tests.support.try_answer`, in `import_module` and in a child process's code.
NAMED_IN_A_STRING = re.compile(r"\btests(?:\.\w+)+")
NAMES_THE_MANUAL = re.compile(r'["/](README\.md|docs)["/]')
# These tests read the manual through the package, which builds the site, the wheel and the editions from it.
PUBLISH_THE_MANUAL = {ROOT / "tests" / folder for folder in ("packaging", "publish", "workspace")}
ONLY_NAME_THE_MANUAL = {ROOT / "tests" / name for name in ("support/given.py", "selection/changes.py")}


@functools.cache
def files_of(test: Path) -> frozenset[Path]:
    """Return a test file, the conftest.py of its folder, and the modules of tests/ that they load at any depth.

    The top-level conftest.py is left out, because every test has it.
    """
    return _reachable(test, ("tests",))


@functools.cache
def code_of(test: Path) -> str:
    """Return the text of all `files_of` a test file."""
    return "\n".join(path.read_text("utf-8") for path in sorted(files_of(test)))


@functools.cache
def libraries_of(test: Path) -> set[str]:
    """Return the top-level names of all modules that importing a test file loads through the course's own code."""
    return {name.partition(".")[0] for path in _reachable(test, ("tests", "labsupport")) for name in _imports(path)}


@functools.cache
def reads_manual(test: Path) -> bool:
    """Return whether the results of a test file may depend on README.md or docs/."""
    texts = (path.read_text("utf-8") for path in files_of(test) - ONLY_NAME_THE_MANUAL)
    return not PUBLISH_THE_MANUAL.isdisjoint(test.parents) or any(map(NAMES_THE_MANUAL.search, texts))


def _reachable(test: Path, packages: tuple[str, ...]) -> frozenset[Path]:
    found = set()
    waiting = [test] if test.parent == ROOT / "tests" else [test, test.with_name("conftest.py")]
    while waiting:
        path = waiting.pop()
        if path in found or not path.is_file():
            continue
        found.add(path)
        for name in _imports(path):
            if name.partition(".")[0] in packages:
                module = ROOT.joinpath(*name.split("."))
                waiting += [module.with_suffix(".py"), module / "__init__.py"]
    return frozenset(found)


@functools.cache
def _imports(path: Path) -> list[str]:
    """Return the dotted names that a file imports. The package's deferred imports install their own libraries."""
    try:
        tree = ast.parse(path.read_bytes())
    except SyntaxError:
        return []  # pytest reports the error when it imports the file.
    names = []
    for node in tree.body if path.is_relative_to(ROOT / "labsupport") else ast.walk(tree):
        if isinstance(node, ast.Import):
            names += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom) and node.module:
            names += [node.module, *(f"{node.module}.{alias.name}" for alias in node.names)]
        elif isinstance(node, ast.Constant) and isinstance(node.value, str):
            names += NAMED_IN_A_STRING.findall(node.value)
    return names
