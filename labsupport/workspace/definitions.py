"""Find the definitions that a learner's code took from an old version of a lesson, and that the new version lacks."""

from __future__ import annotations

import ast
import copy
import dataclasses
from collections.abc import Iterable, Sequence

from labsupport import statements


@dataclasses.dataclass(frozen=True)
class Definition:
    """A top-level statement that can be restored on its own, with the global names that it binds and reads."""

    source: str
    binds: frozenset[str]
    reads: frozenset[str]


def in_cell(source: str) -> list[Definition]:
    """Return the statements of a code cell, with one for each imported name. Invalid Python has none."""
    if not statements.statements(source):
        return []
    python = statements.as_python(source)
    found = []
    for node in ast.parse(python).body:
        for part in _split_imports(node):
            statement = statements.analyze(part)
            lines = python.split("\n")[statement.first - 1 : statement.last]
            text = ast.unparse(part) if statement.is_import else "\n".join(lines)
            found.append(Definition(text, statement.binds, statement.uses_now | statement.uses_later))
    return found


def missing(needed: Iterable[str], available: set[str], dropped: Sequence[Definition]) -> list[Definition]:
    """Return the dropped statements that define `needed` names, and those that they depend on, in their old order."""
    chosen: set[int] = set()
    pending = [(name, len(dropped)) for name in needed]
    while pending:
        name, before = pending.pop()
        definitions = [index for index, statement in enumerate(dropped) if name in statement.binds]
        if name in available or not definitions:
            continue
        index = max((index for index in definitions if index < before), default=definitions[0])
        if index not in chosen:
            chosen.add(index)
            pending += [(read, index) for read in dropped[index].reads]
    return [dropped[index] for index in sorted(chosen)]


def _split_imports(node: ast.stmt) -> list[ast.stmt]:
    if not isinstance(node, (ast.Import, ast.ImportFrom)):
        return [node]
    parts: list[ast.stmt] = []
    for alias in node.names:
        part = copy.copy(node)
        part.names = [alias]
        parts.append(part)
    return parts
