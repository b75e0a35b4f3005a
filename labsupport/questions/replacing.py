"""Put the instructor's solutions in the places of the answers that a question does not use.

If a failed answer then passes, only what the learner's other answers left behind has failed it. This parses their code,
so only a child does it.
"""

from __future__ import annotations

import ast
import dataclasses
import re
from collections.abc import Mapping, Sequence
from pathlib import PurePosixPath

from labsupport import statements
from labsupport.checks import answer_files
from labsupport.questions.merging import MARKED_MAGIC
from labsupport.questions.names import Names, nodes, reads
from labsupport.questions.script import Cell, Role


@dataclasses.dataclass(frozen=True)
class _Uses:
    """What an answer and its tests use, directly or not.

    Attributes:
        names: The names that no given cell defines.
        undefined: Those of them that no cell defines at all.
        words: The words in the code that they run, among which are the names of files and modules.
    """

    names: set[str]
    undefined: set[str]
    words: set[str]

    @classmethod
    def of(cls, cells: Sequence[Cell], tests: str) -> _Uses:
        found = Names([cell.source for cell in cells])
        own = [tests, *(cell.source for cell in cells if cell.role is Role.OWN)]
        reached = found.reach(set().union(*map(reads, own)))
        given = [cell.source for cell in cells if cell.role in (Role.GIVEN, Role.IMPORTS)]
        names = reached.difference(*map(statements.bound, given))
        undefined = names.difference(*(one.binds for one in found.statements.values()))
        code = [ast.unparse(found.nodes[position]) for position, one in found.statements.items() if one.binds & reached]
        return cls(names, undefined, set(re.findall(r"[\w-]+", "\n".join([*own, *code]))))

    def include(self, cell: Cell, solution: str) -> bool:
        """Return whether they use what an answer is meant to define. The code that its starter gives is no answer."""
        if any(PurePosixPath(path).stem in self.words for path in answer_files.written([solution])):
            return True
        unchanged = set(map(ast.dump, nodes(cell.source)))
        return any(
            one.binds & (self.undefined if one.is_import else self.names) and ast.dump(node) not in unchanged
            for one, node in zip(statements.statements(solution), nodes(solution), strict=True)
        )


def with_solutions(cells: Sequence[Cell], tests: str, solutions: Mapping[str, str]) -> list[Cell]:
    """Return the cells with the `solutions` in the places of the answers that this one and its tests do not use.

    The learner's helpers and imports in such a cell still run if they are used.
    """
    uses = _Uses.of(cells, tests)
    replaced = {
        cell.name: solution
        for cell in cells
        if cell.role is Role.ANSWER and cell.name in solutions
        if not uses.include(cell, solution := MARKED_MAGIC.sub(r"\1", solutions[cell.name]))
        if statements.form(solution) != statements.form(cell.source)
    }
    solved = set().union(*map(statements.bound, replaced.values())) - uses.names
    found = []
    for cell in cells:
        numbered = list(enumerate(statements.statements(cell.source)))
        if cell.role is Role.ANSWER and cell.name in replaced:
            solution = replaced[cell.name]
            found.append(cell._replace(source=solution, left_out=()))
            known = set(map(ast.dump, nodes(solution)))
            is_new = [ast.dump(node) not in known for node in nodes(cell.source)]
            helpers = {index for index, one in numbered if is_new[index] and _prepares(one, uses.names)}
            if helpers:
                found.append(Cell("", Role.ADDED, cell.source, [i for i, _ in numbered if i not in helpers]))
        elif cell.role is Role.ADDED:  # It may hold the answer that a solution replaces.
            answers = {index for index, one in numbered if one.binds & solved and not _prepares(one, uses.names)}
            found.append(cell._replace(left_out=sorted({*cell.left_out, *answers})))
        else:
            found.append(cell)
    return found if replaced else list(cells)


def _prepares(statement: statements.Statement, names: set[str]) -> bool:
    return bool((statement.binds | statement.changes) & names) or statement.binds_anything
