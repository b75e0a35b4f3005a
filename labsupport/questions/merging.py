"""Put a learner's cells in their places between the instructor's. Only a child may parse their code."""

from __future__ import annotations

import ast
import difflib
import re
from collections.abc import Iterator, Sequence

from labsupport import statements
from labsupport.questions.names import nodes, reads
from labsupport.questions.question import check_cell_id
from labsupport.questions.script import ANSWERS, Cell, Role, Script, Work

MIN_SIMILARITY = 0.7  # A cell without an ID that is this similar to a given cell is an edited version of it.
# `reading` marks a whole cell as a solution, but a cell magic works only in the first line.
MARKED_MAGIC = re.compile(r"\A### BEGIN SOLUTION\n(\s*%%.*)\n### END SOLUTION\Z", re.DOTALL)
STARTER = 'raise NotImplementedError("your code here")'
CHECK = re.compile(r"\s*%%check\b(?:[ \t]+(\d+\.\d+))?")
TEST_CELL = re.compile(r"check-\d+-\d+")


def placed(script: Script, work: Sequence[Work]) -> list[list[Work]]:
    """Return the learner's cells that precede the script's first cell, and those at or after each of its cells.

    A cell that the learner added follows the one that it followed. No code is parsed.
    """
    places = {cell.name: index for index, cell in enumerate(script.cells) if cell.name}
    present = {one.name for one in work}
    last = {one.name: number for number, one in enumerate(work)}
    following: list[list[Work]] = [[] for _ in range(len(script.cells) + 1)]
    place = -1
    for number, one in enumerate(work):
        if TEST_CELL.fullmatch(one.name):  # It only shows which added cells come after an earlier test.
            place = max(place, places.get(one.name, -1)) if last[one.name] == number else place
        elif one.name in places:
            place = places[one.name]
            following[place + 1].append(one)
        elif one.name in script.below:
            place = len(script.cells) - 1
        else:
            # A helper also precedes the next answer that was run, even if that answer is further up.
            later = (places[each.name] for each in work[number:] if each.name in places)
            limit = next((index for index in later if script.cells[index].role in ANSWERS), len(script.cells))
            following[min(_past_missing(script.cells, place, present), limit) + 1].append(one)
    return following


def merged(script: Script, work: Sequence[Work]) -> list[Cell]:
    """Return the cells to run before the tests."""
    following = placed(script, work)
    cells = [Cell("", Role.ADDED, one.source, stop=one.stop) for one in following[0]]
    imports: list[Cell] = []
    for cell, own in zip(script.cells, following[1:], strict=True):
        if cell.role is Role.IMPORTS:
            imports = [cell._replace(source="\n".join(one.source for one in (*imports, cell)))]
        elif cell.role is Role.SKIPPED:
            cells += [Cell("", Role.GIVEN, line) for line in _used_imports(cell, script, work)]  # Each may fail.
        elif cell.role not in ANSWERS:
            cells += [*imports, cell]
        latest = max((index for index, one in enumerate(own) if one.name and one.name == cell.name), default=-1)
        if cell.role in ANSWERS and latest < 0:
            cells.append(cell)
        for index, one in enumerate(own):
            if index == latest and cell.role in ANSWERS:
                cells.append(cell._replace(source=MARKED_MAGIC.sub(r"\1", one.source), stop=one.stop))
            elif not one.name or one.name != cell.name or cell.role in ANSWERS:
                cells.append(Cell("", Role.ADDED, one.source, stop=one.stop))
            elif index == latest and one.source and one.source != cell.source:
                cells.append(_additions(one, cell, script, cells))
    return [*cells, *imports]


def _used_imports(demonstration: Cell, script: Script, work: Sequence[Work]) -> list[str]:
    """Return the imports of a skipped cell that the tests, or any cell that is not skipped, may use."""
    skipped = {cell.name for cell in script.cells if cell.role is Role.SKIPPED}
    sources = [cell.source for cell in script.cells if cell.name not in skipped]
    sources += [one.source for one in work if one.name not in skipped]
    names = reads(script.tests).union(*map(reads, sources))
    found = zip(statements.statements(demonstration.source), nodes(demonstration.source), strict=True)
    return [ast.unparse(node) for one, node in found if one.is_import and (one.binds & names or not one.binds)]


def _past_missing(cells: Sequence[Cell], place: int, present: set[str]) -> int:
    """Move a place below the given cells that follow it and that the learner has deleted, or has not run."""
    if place >= 0 and cells[place].role in ANSWERS:
        return place
    while place + 1 < len(cells) and cells[place + 1].role not in ANSWERS and cells[place + 1].name not in present:
        place += 1
    return place


def _additions(edited: Work, original: Cell, script: Script, above: Sequence[Cell]) -> Cell:
    """Return an edited given cell as a cell of the learner's, in which only their new imports and helpers run."""
    known = set(map(ast.dump, nodes(original.source)))
    given = [one for cell in above if cell.role is Role.GIVEN for one in statements.statements(cell.source)]
    answers = {name for cell in script.cells for name in cell.names}
    fixed = {name for one in given for name in one.binds} - answers
    imported = {name for one in given if one.is_import for name in one.binds}
    own = statements.bound(edited.source) - statements.bound(original.source)
    left_out = []
    for index, (one, node) in enumerate(zip(statements.statements(edited.source), nodes(edited.source), strict=True)):
        alters_given = one.binds & fixed or one.changes & (fixed - imported)
        is_helper = one.is_import or ((one.binds | one.uses_now) & own and not alters_given)
        if ast.dump(node) in known or not is_helper:
            left_out.append(index)
    return Cell("", Role.ADDED, edited.source if statements.is_valid(edited.source) else "", left_out, stop=edited.stop)


def identified(script: Script, history: Sequence[Work]) -> list[Work]:
    """Return the cells that a kernel has run, under their IDs in the lesson. Only a cell's latest version counts.

    JupyterLab sends each cell's ID to the kernel. With other programs, a cell is recognized by its code.
    """
    latest = {one.name: index for index, one in enumerate(history)}
    current = [one for index, one in enumerate(history) if not one.name or latest[one.name] == index]
    if not latest.keys().isdisjoint([*script.below, *(cell.name for cell in script.cells if cell.name)]):
        return [_test_cell(one) or one for one in current]
    return list(_recognized(script.cells, current))


def _test_cell(one: Work) -> Work | None:
    """Return a test cell under its ID and without its code, or None for any other cell."""
    found = CHECK.match(one.source)
    return Work(check_cell_id(found[1] or "0.0"), "") if found else None


def _recognized(cells: Sequence[Cell], history: Sequence[Work]) -> Iterator[Work]:
    texts = {one.source.strip() for one in history}
    given = [index for index, cell in enumerate(cells) if cell.role in (Role.GIVEN, Role.SKIPPED)]
    edited = [index for index in given if cells[index].source.strip() not in texts]
    filled: set[int] = set()
    place = -1
    for one in history:
        if test_cell := _test_cell(one):
            place += place in filled  # A cell with the same names now answers the next question.
            yield test_cell
            continue
        same = [index for index in given if cells[index].source.strip() == one.source.strip()]
        answered = [index for index, cell in enumerate(cells) if _answers(one.source, cell, index in filled)]
        found = [index for index in same if index > place] or same[-1:]
        found = found or [index for index in answered if index >= place] or answered[-1:]
        if not found and (found := [index for index in edited if _is_edit(one.source, cells[index].source)]):
            edited.remove(found[0])
        if found:
            place = found[0]
        if found and cells[place].role in ANSWERS:
            filled.add(place)
        yield one._replace(name=cells[place].name if found else "")


def _answers(source: str, cell: Cell, is_filled: bool) -> bool:
    """Return whether code is a version of an answer. Once there is one, only a new definition replaces it."""
    if not statements.is_valid(source):
        return any(re.search(rf"\b(?:def|class) +{name}\b|^{name} *=", source, re.MULTILINE) for name in cell.names)
    if source.strip().endswith(STARTER) and not statements.bound(source):
        return cell.role in ANSWERS and not is_filled
    return any(
        not (one.binds if is_filled else one.binds | one.changes).isdisjoint(cell.names)
        for one, node in zip(statements.statements(source), nodes(source), strict=True)
        if not (is_filled and isinstance(node, ast.For | ast.With)) and not (one.is_import and is_filled)
    )


def _is_edit(source: str, original: str) -> bool:
    if statements.bound(original) and statements.bound(source) >= statements.bound(original):
        return True
    if nodes(original) and set(map(ast.dump, nodes(source))) >= set(map(ast.dump, nodes(original))):
        return True
    return difflib.SequenceMatcher(None, source, original).ratio() >= MIN_SIMILARITY
