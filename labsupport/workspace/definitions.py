"""Find the definitions that a learner's code took from an old version of a lesson, and no longer gets in the new one.

A `Namespace` follows the new notebook from top to bottom without running it. For each name that a cell needs, directly
or through the functions that it calls, it compares the statement that binds the name there with the one that bound it
in the old notebook. The old statement is repeated if the name is:

    unbound       its cell was removed, or now comes later
    displaced     the old statement still exists, but another one now comes between it and the cell
    left behind   bound only in an earlier sitting, so that a fresh kernel lacks it

A definition that the course has rewritten or moved into a library is none of these, and the new one is used.
Restoring the old one would break the lesson's later cells, so a change that `redefinitions` detects is only reported.
"""

from __future__ import annotations

import ast
import copy
import dataclasses
from collections.abc import Sequence

from labsupport import statements
from labsupport.workspace import redefinitions

ANY_NAME = "*"  # ``from m import *`` counts as binding this name.


@dataclasses.dataclass(frozen=True)
class CodeCell:
    """A cell's code, which is "" for text. `is_own` says whether the learner wrote or edited it."""

    source: str
    is_own: bool
    starts_sitting: bool
    id: str = ""


@dataclasses.dataclass(frozen=True)
class Definition:
    """A top-level statement that can be repeated on its own.

    Attributes:
        names: The global names that it binds, changes and reads.
        cell, sitting: Its position in the notebook.
        is_own: Whether it is in one of the learner's cells.
        is_plain: Whether it only defines something, as opposed to a call that may start a server.
    """

    source: str
    names: statements.Statement
    cell: int
    sitting: int
    is_own: bool
    is_plain: bool


class Namespace:
    """The names of the notebook `new`, cell by cell, compared with those of the notebook `old`.

    `redefined` collects the old and the new form of each name that a cell uses, and whose meaning cannot be restored.
    """

    def __init__(self, old: Sequence[CodeCell], new: Sequence[CodeCell]) -> None:
        self._old = _definitions(old)
        self._new = _definitions(new)
        self._old_sources = {one.source for one in self._old}
        self._new_sources = {one.source for one in self._new}
        self._new_names = {name for one in self._new for name in one.names.binds}
        self._bound: dict[str, Definition] = {}
        self.redefined: set[tuple[str, str]] = set()
        revised = {cell.id: cell.source for cell in new if cell.id}
        self._renamed = [redefinitions.renamed_servers(cell.source, revised.get(cell.id, "")) for cell in old]

    def run(self, cell: int) -> None:
        """Bind the names of a cell of the new notebook."""
        self._bound |= {name: one for one in self._new if one.cell == cell for name in one.names.binds}

    def restore(self, cell: int, old_cell: int) -> list[str]:
        """Bind and return the statements that must precede `cell`, whose index in the old notebook was `old_cell`."""
        own = [one for one in self._new if one.cell == cell]
        start = next((index for index, one in enumerate(self._old) if one.cell == old_cell), None)
        if not own or start is None:
            return []
        needed = statements.used("\n".join(one.source for one in own))
        chosen: dict[int, Definition] = {}
        # A repeated statement may overwrite a name that was right before, so search until nothing is added.
        while (found := self._missing(needed, start, own[0].sitting, chosen)).keys() - chosen.keys():
            chosen |= found
        restored = [
            dataclasses.replace(self._with_new_names(chosen[index], index), sitting=own[0].sitting)
            for index in sorted(chosen)
        ]
        self._bound |= {name: one for one in restored for name in one.names.binds}
        for name in needed.union(*(one.names.uses_now | one.names.uses_later for one in restored)):
            self._report_redefinition(name, start)
        return [one.source for one in restored]

    def _new_name(self, name: str, before: int) -> str | None:
        """Return the present name of the server that the old statement at index `before` knew as `name`."""
        index = self._old_binding(name, before)
        renamed = None if index is None else self._renamed[self._old[index].cell].get(name)
        return renamed if renamed in self._bound else None

    def _with_new_names(self, old: Definition, index: int) -> Definition:
        """Return an old statement that still reaches its servers, although their names now mean something else."""
        for name in sorted((old.names.uses_now | old.names.uses_later) & self._bound.keys()):
            if renamed := self._new_name(name, index):
                old = _rewritten(old, redefinitions.with_name_replaced(old.source, name, renamed))
        return old

    def _report_redefinition(self, name: str, before: int) -> None:
        index = self._old_binding(name, before)
        current = self._bound.get(name)
        if index is None or current is None or current.is_own:
            return
        if renamed := self._new_name(name, before):
            if current.source != f"{name} = {renamed}":
                self.redefined.add((name, renamed))
        elif signatures := redefinitions.changed_signatures(self._old[index].source, current.source):
            self.redefined.add(signatures)

    def _missing(
        self, needed: frozenset[str], start: int, sitting: int, chosen: dict[int, Definition]
    ) -> dict[int, Definition]:
        """Return the statements to repeat, by their old index, for the cell whose first statement had index `start`."""
        overwritten = {name for one in chosen.values() for name in one.names.binds}
        found = {}
        pending = {(name, start) for name in needed}
        seen: set[tuple[str, int]] = set()
        while pending := pending - seen:
            name, before = min(pending)
            seen.add((name, before))
            index = self._old_binding(name, before)
            if index is None:
                continue
            old = self._old[index]
            current = self._bound.get(name if name in old.names.binds else ANY_NAME)
            if not current and (renamed := self._new_name(name, before)):
                # The old statement would start a second, empty server.
                found[index] = _rewritten(old, f"{name} = {renamed}")
                continue
            if current and name not in overwritten and not self._is_displaced(old, current):
                is_left_behind = current.sitting < sitting and old.sitting == self._old[start].sitting
                if is_left_behind and current.names.is_import:
                    found[index] = current
                    continue
                # A copy of the learner's own code would hide their later edits to the original.
                if not (is_left_behind and old.is_plain and not old.is_own and old.source == current.source):
                    if current.source == old.source:
                        pending |= {(read, at) for read in old.names.uses_later for at in (before, start)}
                        pending |= {(read, index) for read in old.names.uses_now if old.source.startswith("class ")}
                    continue
            for part in [index, *self._completing(name, index, before)]:
                found[part] = self._old[part]
                pending |= {(read, part) for read in found[part].names.uses_now}
                # A function may be called by the statement that needs it, and again by the cell.
                pending |= {(read, at) for read in found[part].names.uses_later for at in (before, start)}
        return found

    def _old_binding(self, name: str, before: int) -> int | None:
        """Return the index of the old statement from which the one at index `before` got a name."""
        indexes = [index for index, one in enumerate(self._old) if name in one.names.binds]
        if not indexes and name not in statements.BUILTIN:
            return max((index for index in range(before) if ANY_NAME in self._old[index].names.binds), default=None)
        # A function may use a name from further down. That is no loss as long as the new notebook has it too.
        later = indexes[0] if indexes and name not in self._new_names else None
        return max((index for index in indexes if index < before), default=later)

    def _is_displaced(self, old: Definition, current: Definition) -> bool:
        if current.source == old.source or old.source not in self._new_sources:
            return False
        return old.is_own or (old.is_plain and current.source in self._old_sources)

    def _completing(self, name: str, index: int, before: int) -> list[int]:
        """Return the old statements that complete a binding: those that fill in its object, or import submodules."""
        binding = self._old[index]
        if binding.names.is_import:
            return [other for other in range(index) if self._old[other].source.startswith(f"import {name}.")]
        return [
            other
            for other, one in enumerate(self._old[:before])
            if other > index and name in one.names.changes and (one.is_own or one.cell == binding.cell)
        ]


def _rewritten(definition: Definition, source: str) -> Definition:
    return dataclasses.replace(definition, source=source, names=statements.statements(source)[0])


def _definitions(cells: Sequence[CodeCell]) -> list[Definition]:
    """Return the statements of a notebook, with one for each imported name. Invalid Python has none."""
    found = []
    sitting = 0
    for index, cell in enumerate(cells):
        sitting += cell.starts_sitting
        analyzed = statements.statements(cell.source)
        if not analyzed:
            continue
        python = statements.as_python(cell.source)
        for node, whole in zip(ast.parse(python).body, analyzed, strict=True):
            shares_line = sum(other.first <= whole.last and whole.first <= other.last for other in analyzed) > 1
            lines = python.split("\n")[whole.first - 1 : whole.last]
            is_plain = isinstance(node, (ast.ClassDef, *statements.FUNCTIONS)) or not any(
                isinstance(part, ast.Call) for part in ast.walk(node)
            )
            for part in _split_imports(node):
                names = statements.analyze(part) if whole.is_import else whole
                if names.binds_anything:
                    names = dataclasses.replace(names, binds=names.binds | {ANY_NAME})
                text = ast.unparse(part) if names.is_import or shares_line else "\n".join(lines)
                found.append(Definition(text, names, index, sitting, cell.is_own, is_plain))
            for part in _separately_guarded(node):
                found.append(
                    Definition(ast.unparse(part), statements.analyze(part), index, sitting, cell.is_own, False)
                )
    return found


def _separately_guarded(node: ast.stmt) -> list[ast.stmt]:
    """Give each assignment under `if "x" not in globals()` its own guard, because the new lesson may still have `x`."""
    if not (isinstance(node, ast.If) and len(node.body) > 1 and ast.unparse(node.test).endswith(" not in globals()")):
        return []
    return [
        ast.parse(f"if {part.targets[0].id!r} not in globals(): {ast.unparse(part)}").body[0]
        for part in node.body
        if isinstance(part, ast.Assign) and isinstance(part.targets[0], ast.Name)
    ]


def _split_imports(node: ast.stmt) -> list[ast.stmt]:
    if not isinstance(node, (ast.Import, ast.ImportFrom)):
        return [node]
    parts: list[ast.stmt] = []
    for alias in node.names:
        part = copy.copy(node)
        part.names = [alias]
        parts.append(part)
    return parts
