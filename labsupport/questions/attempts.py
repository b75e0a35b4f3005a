"""Decide which statements do not run before a test cell, at first and if the tests then fail."""

from __future__ import annotations

import ast
import re
from collections.abc import Collection, Iterator, Sequence

from labsupport import statements
from labsupport.questions.names import DEFINITIONS, SERVER, Names, nodes, reads, servers_in
from labsupport.questions.script import ANSWERS, Cell, Role, Script
from labsupport.slicing import Position

MAY_CALL_COURSE = re.compile(rf"\b(?:{'|'.join(statements.COURSE_CALLS)}|progress)\b")
COURSE_STATEMENTS = ("from labsupport import check, progress", "progress()", "print(progress())")


def first(script: Script, cells: Sequence[Cell]) -> list[Cell]:
    """Leave out the calls of `check`, and what needs a server that the run does not have. Tests stay whole."""
    sources = ["" if cell.role is Role.TEST else cell.source for cell in cells]
    left_out = {
        Position(number, index)
        for number, source in enumerate(sources)
        if MAY_CALL_COURSE.search(source)
        for index, (one, node) in enumerate(zip(statements.statements(source), nodes(source), strict=True))
        if one.course_calls or ast.unparse(node) in COURSE_STATEMENTS
    }
    if lacking := servers_in(sources) - set(script.servers):
        names = Names(sources)
        # A class of the notebook may have the same name as a server.
        lacking -= {node.name for node in names.nodes.values() if isinstance(node, ast.ClassDef)}
        starts = [
            position
            for position, node in names.nodes.items()
            if not isinstance(node, DEFINITIONS) and lacking.intersection(SERVER.findall(ast.unparse(node)))
        ]
        left_out |= names.depending_on(starts)
    return without(cells, left_out)


def retries(tests: str, cells: Sequence[Cell], may_guess: bool) -> Iterator[list[Cell]]:
    """Yield the cells without the learner's trial calls, and then also without their other experiments.

    The question's own answer and the instructor's cells always run whole.

    Args:
        may_guess: Whether an answer may count although a later cell of the learner's replaces it.
    """
    names = Names([cell.source for cell in cells])
    own = _own_index(cells)
    answers = {name for cell in cells if cell.role in ANSWERS for name in cell.names}
    functions = answers.intersection(getattr(node, "name", "") for node in names.nodes.values())
    given = {name for cell in cells if cell.role is Role.GIVEN for name in statements.bound(cell.source)} - answers
    # A name is needed if the tests or the instructor's cells may read it.
    instructors = [one for one in names.statements if cells[one.cell].role in (Role.GIVEN, Role.OWN)]
    needed = names.reach(reads(tests)).union(*map(names.touched, instructors))
    # The earlier tests must still work, or a wrong answer could pass because they have prepared nothing.
    only_earlier = names.reach(name for cell in cells if cell.role is Role.TEST for name in reads(cell.source)) - needed
    needed |= only_earlier
    trials = set()
    others = set()
    for position, one in names.statements.items():
        cell = cells[position.cell]
        node = names.nodes[position]
        if cell.role is not Role.ADDED and (cell.role is not Role.ANSWER or cell.has_effects):
            continue
        defines = set() if isinstance(node, ast.For) else one.binds & needed
        is_added = cell.role is Role.ADDED
        if (names.touched(position) & functions and not defines) or (is_added and one.binds & given):
            trials.add(position)
        answered = {name for each in cells[: position.cell] if each.source for name in each.names}
        replaced = answered if may_guess else answered - set(cells[own].names)
        if is_added and one.binds & (replaced - only_earlier) and not one.is_import:
            others.add(position)
        elif not (defines or isinstance(node, DEFINITIONS) or one.binds_anything or is_magic(cell.source)):
            prepares = names.touched(position) & needed & names.mutable or one.binds & needed
            if position.cell > own or one.changes & given & names.mutable or not prepares:
                others.add(position)
    yield without(cells, trials)
    yield without(cells, trials | others)


def is_magic(source: str) -> bool:
    return source.lstrip().startswith("%%") and not statements.TRANSPARENT_CELL_MAGIC.match(source)


def _own_index(cells: Sequence[Cell]) -> int:
    return next((index for index, cell in enumerate(cells) if cell.role is Role.OWN), len(cells) - 1)


def without(cells: Sequence[Cell], positions: Collection[Position]) -> list[Cell]:
    """Return the cells with the statements at these positions left out too."""
    found = list(cells)
    for number, index in positions:
        found[number] = found[number]._replace(left_out=sorted({*found[number].left_out, index}))
    return found
