"""Put the instructor's solutions in the places of the answers that a question does not use, and find unused additions.

If a failed answer then passes, only what the learner's other cells left behind has failed it. This parses their code,
so only a child does it.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Collection, Mapping, Sequence

from labsupport import statements
from labsupport.checks import answer_files
from labsupport.questions.attempts import is_magic
from labsupport.questions.merging import MARKED_MAGIC
from labsupport.questions.names import DEFINITIONS, Names, nodes
from labsupport.questions.script import LEARNERS, Cell, Role
from labsupport.slicing import Position, Program

REGION = re.compile(r"^.*BEGIN SOLUTION(?s:.*?)END SOLUTION", re.MULTILINE)


class _Work(Program):
    """A notebook and its tests. What another answer does to the `given` names is no part of their definition."""

    def __init__(self, cells: Sequence[Cell], tests: str, given: Collection[str]) -> None:
        super().__init__([*(cell.source for cell in cells), tests])
        self._given = given
        self._others = {index for index, cell in enumerate(cells) if cell.role is Role.ANSWER}
        for name in given:
            self._bindings[name] = [one for one in self._bindings[name] if one.cell not in self._others]
        self._functions = {
            getattr(node, "name", "") for cell in cells for node in nodes(cell.source) if isinstance(node, DEFINITIONS)
        }

    def changes(self, name: str, binding: Position, before: Position) -> list[Position]:
        found = super().changes(name, binding, before)
        return [one for one in found if name not in self._given or self._stores_function(one)]

    def _stores_function(self, position: Position) -> bool:
        """Return whether a statement assigns or passes a function, as in ``Node.vote = vote``."""
        parts = list(ast.walk(nodes(self.sources[position.cell])[position.statement]))
        stored = [part.value for part in parts if isinstance(part, ast.Assign)]
        stored += [argument for part in parts if isinstance(part, ast.Call) for argument in part.args]
        return any(isinstance(part, ast.Name) and part.id in self._functions for part in stored)

    def used_by(self, cells: Collection[int]) -> set[Position]:
        """Return the statements of some cells, and those whose names they use, directly or not."""
        return set(self.positions((), self.end, also=[one for one in self.statements if one.cell in cells]))


def with_solutions(cells: Sequence[Cell], tests: str, solutions: Mapping[str, str]) -> list[Cell]:
    """Return the cells with the `solutions` in the places of the answers that this one and its tests do not use.

    The learner's helpers and imports in such a cell still run if they are used.
    """
    asked = {name: _asked(solution) for name, solution in solutions.items()}
    work = _Work(cells, tests, _given(cells, solutions))
    used = work.used_by([len(cells), *(index for index, cell in enumerate(cells) if cell.role is Role.OWN)])
    read = {name for one in map(work.statements.__getitem__, used) for name in one.uses_now | one.uses_later}
    undefined = read.difference(*(one.binds for one in work.statements.values()))
    code = "\n".join(ast.unparse(nodes(work.sources[cell])[index]) for cell, index in used)

    found = []
    replaced: set[str] = set()  # An added cell may define these names too, and must then give way to the solution.
    for number, cell in enumerate(cells):
        own = dict(enumerate(statements.statements(cell.source)))
        needed = {index for index in own if Position(number, index) in used}
        if cell.role is Role.ADDED:
            answers = {index for index, one in own.items() if one.binds & replaced} - needed
            cell = cell._replace(left_out=sorted({*cell.left_out, *answers})) if answers else cell
        if cell.role is not Role.ANSWER or cell.name not in solutions:
            found.append(cell)
            continue
        solution = MARKED_MAGIC.sub(r"\1", solutions[cell.name])
        known = set(map(ast.dump, nodes(solution)))
        needed = {index for index in needed if ast.dump(nodes(cell.source)[index]) not in known}
        is_used = (
            any((own[index].binds | own[index].changes) & asked[cell.name] for index in needed)
            or statements.bound(solution) & undefined
            or answer_files.needed(code, answer_files.written([solution]))
        )
        replaced |= set() if is_used else asked[cell.name]
        if is_used or statements.form(solution) == statements.form(cell.source):
            found.append(cell)
        else:
            found.append(cell._replace(source=solution))
            found += [Cell("", Role.ADDED, cell.source, sorted(own.keys() - needed))] if needed else []
    return found


def unused_additions(cells: Sequence[Cell], tests: str, solutions: Mapping[str, str]) -> set[Position]:
    """Return the statements of the added cells that still run, although no other cell uses them.

    Definitions stay, because they spoil nothing. So do cell magics, which may write a module.
    """
    added = {number for number, cell in enumerate(cells) if cell.role is Role.ADDED}
    if not added:
        return set()
    work = _Work(cells, tests, _given(cells, solutions))
    used = work.used_by(set(range(len(cells) + 1)) - added)
    # A call such as `register("ping")` may fill a table that the learner has added for the answer.
    names = Names([cell.source for cell in cells])
    tables = names.mutable & {name for one in used if one.cell in added for name in work.statements[one].binds}
    fills = [one for one in names.statements if one.cell in added and names.touched(one) & tables]
    used.update(work.positions((), work.end, also=fills))
    return {
        position
        for position, node in names.nodes.items()
        if position.cell in added and position not in used and position.statement not in cells[position.cell].left_out
        if not isinstance(node, DEFINITIONS) and not is_magic(cells[position.cell].source)
    }


def _given(cells: Sequence[Cell], solutions: Mapping[str, str]) -> set[str]:
    """Return the instructor's and the built-in names that no question asks for."""
    instructors = [*solutions.values(), *(cell.source for cell in cells if cell.role not in LEARNERS)]
    given = {
        name
        for source in instructors
        for one in statements.statements(source)
        if not one.is_import
        for name in one.binds
    }
    defined = [
        statements.analyze(node).binds for one in cells for node in nodes(one.source) if isinstance(node, DEFINITIONS)
    ]
    given |= statements.BUILTIN.difference(*defined)  # An assignment such as `sum = 0` is no helper.
    return given.difference(*map(_asked, solutions.values()))


def _asked(solution: str) -> set[str]:
    """Return the names that a solution defines, other than its imports and what its starter gives."""
    spans = [[solution.count("\n", 0, end) + 1 for end in region.span()] for region in REGION.finditer(solution)]
    return {
        name
        for one in statements.statements(solution)
        if not one.is_import and (not spans or any(one.first < last and one.last > first for first, last in spans))
        for name in one.binds
    }
