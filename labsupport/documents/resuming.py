"""Work out which earlier cells of a lesson must run before a learner can start at one of its cells.

A cell needs the earlier cells of its sitting that define what it uses, even if one of them is an earlier answer. An
exercise also needs whatever the rest of its sitting uses. An answer can use more than the reference solution does, so
it gets the definitions that its statement quotes, and every cell of plain definitions. A cell that is needed for its
effect has the tag ``setup``. A prediction's experiment, a live experiment and a check are never marked.

The marks are stored in the notebook's metadata, where the extension `labsupport-resuming` reads them. They name cells
by their IDs, which a learner's copy of a cell does not share.
"""

from __future__ import annotations

import ast
import dataclasses
import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any

from labsupport import statements
from labsupport.documents.versions import source_of
from labsupport.questions.question import MAGIC
from labsupport.slicing import Position, Program

KEY = "needs"  # The marks are this entry of the notebook's metadata "labsupport".
SETUP_TAGS = frozenset({"setup", "sitting"})
# A cell that calls one of these asks a question, shows a result, or records an attempt.
JUDGING_CALLS = statements.COURSE_CALLS | {"predict", "saw", "what_you_saw", "check_activity"}
LIVE_ID = re.compile(r"live(?!-helpers)\b")
DEFINITIONS = (ast.Import, ast.ImportFrom, ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)
ASSIGNMENTS = (ast.Assign, ast.AnnAssign)
QUOTED_NAME = re.compile(r"`([A-Za-z_]\w*)[^`\n]*`")
# The text, or a comment, may invite the reader to call a function.
QUOTED_CALL = re.compile(r"`([A-Za-z_]\w*)\([^`\n]*`")
COMMENTED_CALL = re.compile(r"^# (\w+)\(", re.MULTILINE)

Cell = Mapping[str, Any]
Use = tuple[str, Position]  # This is a name, and the position at which it is read.


def marks(cells: Sequence[Cell]) -> dict[str, str]:
    """Map the ID of each code cell to the IDs of the cells that it needs, separated by spaces."""
    return {
        cell.id: " ".join(sitting.cells[index].id for index in sorted(sitting.needs(start).cells))
        for sitting in _sittings(cells)
        for start, cell in enumerate(sitting.cells)
    }


def marks_in(notebook: Mapping[str, Any]) -> dict[str, str]:
    """Return the marks that a notebook has stored. One from an earlier release has none."""
    stamp = notebook.get("metadata", {}).get("labsupport")
    found = stamp.get(KEY) if isinstance(stamp, dict) else None
    return found if isinstance(found, dict) else {}


def obstacles(cells: Sequence[Cell]) -> list[str]:
    """Describe each cell that an exercise or the rest of its sitting needs, but that must not run unasked."""
    found = {}
    for sitting, exercise, needs in _needs_of_exercises(cells):
        for index, names in needs.withheld.items():
            found[sitting.cells[index].id] = (
                f"a learner who resumes at the cell {exercise.id} lacks {', '.join(sorted(names))}, because the cell "
                f"{sitting.cells[index].id} is a live experiment, a check or part of a prediction; "
                "move the definitions into a cell of their own"
            )
    return list(found.values())


def needed_experiments(cells: Sequence[Cell]) -> list[str]:
    """Return the IDs of the cells that an exercise needs, and that do more than define names or set something up."""
    needed = [sitting.cells[index] for sitting, _, needs in _needs_of_exercises(cells) for index in needs.cells]
    return sorted({cell.id for cell in needed if not (cell.is_preparation or "exercise" in cell.tags)})


@dataclasses.dataclass(frozen=True)
class _Code:
    """A code cell, with its top-level statements, and the names that the reader is invited to use in it."""

    id: str
    source: str
    tags: frozenset[str]
    body: Sequence[ast.stmt]
    quoted: Collection[str]

    @property
    def is_task(self) -> bool:
        """Whether it is an exercise's answer or its check."""
        return bool(self.tags & {"exercise", "check"})

    @property
    def is_preparation(self) -> bool:
        """Whether it is a setup cell, or only binds names."""
        return bool(self.tags & SETUP_TAGS) or all(isinstance(one, DEFINITIONS + ASSIGNMENTS) for one in self.body)

    @property
    def is_plain(self) -> bool:
        """Whether it has only imports, functions, classes and constants, and so starts nothing."""
        others = [one for one in self.body if not isinstance(one, DEFINITIONS)]
        return bool(self.body) and all(isinstance(one, ASSIGNMENTS) for one in others) and not _calls(others)


@dataclasses.dataclass
class _Needs:
    """The indexes of the cells to run, and for each cell that must not run, the names that are therefore missing."""

    cells: set[int]
    withheld: dict[int, set[str]] = dataclasses.field(default_factory=dict)


class _Sitting:
    """The code cells of one sitting."""

    def __init__(self, cells: Sequence[_Code]) -> None:
        self.cells = cells
        self.program = Program([cell.source for cell in cells])
        self.barred = set(_barred(cells))
        self.uses = [list(self._uses(index)) for index in range(len(cells))]
        self.plain = {index for index, cell in enumerate(cells) if cell.is_plain and not cell.is_task} - self.barred
        self.setup = {index for index, cell in enumerate(cells) if cell.tags & SETUP_TAGS} - self.barred

    def needs(self, start: int) -> _Needs:
        """Return what must run before the cell at index `start`."""
        is_task = self.cells[start].is_task
        wanted = [use for uses in self.uses[start : None if is_task else start + 1] for use in uses]
        if not is_task and not self._search(start, wanted, []).cells:
            return _Needs(set())  # The cleanup must not start the servers that it is about to stop.
        needs = self._search(start, wanted, [index for index in self.setup if index < start])
        if needs.withheld:  # A cell that lacks a name would fail, and so keep the learner's cell from running.
            needs.cells -= {index for index in needs.cells - self.setup if self._search(start, [], [index]).withheld}
        if is_task:
            for index in sorted(self.plain.intersection(range(start)) - needs.cells):
                extra = self._search(start, [], [index])
                if not extra.withheld and extra.cells <= needs.cells | self.plain:
                    needs.cells |= extra.cells
        return needs

    def _uses(self, index: int) -> Iterator[Use]:
        cell = self.cells[index]
        own: set[str] = set()
        for number, statement in enumerate(statements.statements(cell.source)):
            # A block below `if has_passed(...)` sets its own variables, and `Program` ignores the result of `replay`.
            if statement.course_calls or isinstance(cell.body[number], ast.If):
                own |= statement.binds
            yield from ((name, Position(index, number)) for name in statement.uses_now - own)
        end = Position(index + 1)
        for name in cell.quoted:
            binding = self.program.binding(name, end)
            if binding is None or binding > end:
                continue
            # A statement's parameter often has the same name as a variable of an experiment.
            source = self.cells[binding.cell]
            is_definition = name.isupper() or isinstance(source.body[binding.statement], DEFINITIONS)
            if is_definition or self._is_safe(binding.cell):
                yield name, end

    def _search(self, start: int, wanted: Iterable[Use], required: Sequence[int]) -> _Needs:
        """Return the `required` cells, and the cells above `start` on which they or the `wanted` names depend."""
        needs = _Needs(set(required))
        pending = [*wanted, *(use for index in required for use in self.uses[index])]
        seen = set()
        while pending:
            name, at = use = pending.pop()
            if use in seen or (binding := self._binding(name, at, start)) is None:
                continue
            seen.add(use)
            if binding.cell < start and binding.cell in self.barred:
                needs.withheld.setdefault(binding.cell, set()).add(name)
                continue
            # A function reads its globals where it is called.
            pending += [(later, at) for later in self.program.statements[binding].uses_later]
            for index in {binding.cell, *self._changing_cells(name, binding, at, start)} - needs.cells:
                if index < start:
                    needs.cells.add(index)
                    pending += self.uses[index]
        return needs

    def _binding(self, name: str, at: Position, start: int) -> Position | None:
        """Find the statement that defines `name`. A preparation stands in for a skipped experiment that repeats it."""
        latest = self.program.binding(name, at)
        if latest is None:
            stars = [one for one, statement in self.program.statements.items() if statement.binds_anything and one < at]
            return stars[-1] if stars and name not in statements.BUILTIN else None
        binding = latest
        while binding.cell < start and (binding.cell in self.barred or self.program.statements[binding].is_import):
            earlier = self.program.binding(name, binding)
            if earlier is None or earlier >= binding or self._is_safe(binding.cell):
                break
            binding = earlier
        return binding if self._is_safe(binding.cell) else latest

    def _changing_cells(self, name: str, binding: Position, at: Position, start: int) -> Iterator[int]:
        """Yield the cells that change an object before it is used, as ``prices.clear()`` does."""
        # Every experiment calls the methods of the setup's servers and clients, and none relies on another's calls.
        if binding.cell in self.setup:
            return
        for change in self.program.changes(name, binding, at):
            node = self.cells[change.cell].body[change.statement]
            is_argument = isinstance(node, ast.Expr) and isinstance(getattr(node.value, "func", None), ast.Name)
            is_allowed = change.cell not in self.barred if self.cells[start].is_task else self._is_safe(change.cell)
            if is_allowed and not is_argument:  # `print(prices.keys())` is there to show the object.
                yield change.cell

    def _is_safe(self, index: int) -> bool:
        return self.cells[index].is_preparation and index not in self.barred


def _needs_of_exercises(cells: Sequence[Cell]) -> Iterator[tuple[_Sitting, _Code, _Needs]]:
    for sitting in _sittings(cells):
        for start, cell in enumerate(sitting.cells):
            if cell.is_task:
                yield sitting, cell, sitting.needs(start)


def _sittings(cells: Sequence[Cell]) -> Iterator[_Sitting]:
    group: list[_Code] = []
    text = ""
    for cell in cells:
        if cell["cell_type"] != "code":
            text += source_of(cell) + "\n"
            continue
        code = _read(cell, text)
        text = ""
        if "sitting" in code.tags:
            yield _Sitting(group)
            group = []
        group.append(code)
    yield _Sitting(group)


def _read(cell: Cell, text_above: str) -> _Code:
    source = source_of(cell)
    if MAGIC.match(source):  # The tests of a question are the body of a cell magic.
        source = source.partition("\n")[2]
    tags = frozenset(cell["metadata"].get("tags", ()))
    quoted = (QUOTED_NAME if "exercise" in tags else QUOTED_CALL).findall(text_above) + COMMENTED_CALL.findall(source)
    return _Code(cell["id"], source, tags, statements.parsed(source), quoted)


def _calls(body: Iterable[ast.stmt]) -> set[str]:
    """Return the names of the functions and methods that some statements call directly."""
    calls = [node for statement in body for node in statements.executed(statement) if isinstance(node, ast.Call)]
    return {getattr(call.func, "id", "") or getattr(call.func, "attr", "") for call in calls}


def _barred(cells: Sequence[_Code]) -> Iterator[int]:
    """Yield the indexes of the cells that never run unasked."""
    is_prediction_open = False
    for index, cell in enumerate(cells):
        calls = _calls(cell.body)
        is_live = "play" in calls or LIVE_ID.match(cell.id)
        may_reveal = is_prediction_open and not (cell.is_plain or cell.tags & {"exercise", *SETUP_TAGS})
        if is_live or may_reveal or "check" in cell.tags or calls & JUDGING_CALLS:
            yield index
        is_prediction_open = "predict" in calls or (is_prediction_open and "saw" not in calls)
