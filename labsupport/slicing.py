"""Select the statements of a notebook that must run to recreate some of its objects.

A lesson's cells start servers and draw pictures, but an answer needs only a few imports and helpers from them. The
grader therefore runs a *slice*: for each name that is needed at some position, the last statement before that position
that binds the name, the statements that then change its object, and whatever those need in turn.

Notebooks are not always run from top to bottom. A name that nothing binds before its use is taken from a later
statement, which is then moved up. The last resort is a fallback cell, so that deleting an import costs nothing.
"""

from __future__ import annotations

import bisect
import collections
import itertools
from collections.abc import Collection, Iterable, Sequence
from typing import NamedTuple

from labsupport.statements import Statement, as_python, statements


class Position(NamedTuple):
    """A top-level statement, identified by the index of its cell and its index within that cell."""

    cell: int
    statement: int = 0


class Program:
    """The top-level statements of a sequence of cells.

    Args:
        sources: The cells, in the notebook's order.
        fallbacks: How many cells at the start are used only for names that no other cell binds.
    """

    def __init__(self, sources: Sequence[str], fallbacks: int = 0) -> None:
        self.sources = sources
        self.start = Position(fallbacks)
        self.end = Position(len(sources))
        self.statements: dict[Position, Statement] = {
            Position(cell, index): statement
            for cell, source in enumerate(sources)
            for index, statement in enumerate(statements(source))
        }
        self._bindings: dict[str, list[Position]] = collections.defaultdict(list)
        self._changes: dict[str, list[Position]] = collections.defaultdict(list)
        for position, statement in self.statements.items():
            # Statements that call `check`, `hint` or `replay` are left out, because the grader runs the check itself.
            if statement.course_calls:
                continue
            for name in statement.binds:
                self._bindings[name].append(position)
            for name in statement.changes:
                self._changes[name].append(position)

    def binding(self, name: str, at: Position) -> Position | None:
        """Find the statement that defines `name` for the code at position `at`. Return its position, or None."""
        bindings = self._bindings.get(name, [])
        first_own = bisect.bisect_left(bindings, self.start)
        first_later = bisect.bisect_left(bindings, at)
        if at < self.start:
            return bindings[first_later - 1] if first_later else None
        if first_later > first_own:
            return bindings[first_later - 1]
        if first_later < len(bindings) and bindings[first_later] != at:  # A statement cannot depend on itself.
            return bindings[first_later]
        return bindings[first_own - 1] if first_own else None

    def changes(self, name: str, binding: Position, before: Position) -> list[Position]:
        """Return the positions of the statements between `binding` and `before` that may modify the object `name`."""
        # Changes to an imported module are ignored, because the process that runs the check imports the module afresh.
        if self.statements[binding].is_import:
            return []
        changes = self._changes.get(name, [])
        after = max(binding, Position(self.start.cell, -1))
        return changes[bisect.bisect_right(changes, after) : bisect.bisect_left(changes, before)]

    def in_cell(self, cell: int, before: Position) -> list[Position]:
        """Return the positions of the statements in `cell` that the grader may run on its way to position `before`.

        Calls of `check`, `hint` and `replay` are left out. If `before` is in `cell`, so are the statements from there
        on.
        """
        positions = (Position(cell, index) for index in range(len(statements(self.sources[cell]))))
        return [
            position
            for position in positions
            if not self.statements[position].course_calls and (cell != before.cell or position < before)
        ]

    def slice(
        self, wanted: Iterable[str], at: Position, *, whole: Collection[int] = (), also: Iterable[Position] = ()
    ) -> list[tuple[int, str]]:
        """Return the code that must run to give the `wanted` names the values that they have at position `at`.

        Args:
            wanted: Global names.
            at: The position, usually that of a call of `check`.
            whole: Cells that run completely if any of their statements is needed.
            also: Statements that run in any case.

        Returns:
            Pairs of a cell's index and the part of its source to run, in running order. Lines keep their numbers.
        """
        runs = itertools.groupby(self.positions(wanted, at, whole=whole, also=also), key=lambda position: position.cell)
        return [(cell, self._text(cell, positions)) for cell, positions in runs]

    def positions(
        self, wanted: Iterable[str], at: Position, *, whole: Collection[int] = (), also: Iterable[Position] = ()
    ) -> list[Position]:
        """Return the positions of the statements in a `slice`, in running order."""
        opaque = [
            position
            for position, statement in self.statements.items()
            if statement.binds_anything and self.start <= position < at
        ]
        search = _Search(self, at, whole)
        search.run(wanted, [*opaque, *also])
        return search.in_running_order()

    def _text(self, cell: int, positions: Iterable[Position]) -> str:
        """Return a cell's source with only the statements at `positions`. All other lines are left blank."""
        chosen = [self.statements[position] for position in positions]
        kept = {number for statement in chosen for number in range(statement.first, statement.last + 1)}
        if len(chosen) == len(statements(self.sources[cell])):
            return as_python(self.sources[cell])
        lines = as_python(self.sources[cell]).split("\n")
        return "\n".join(line if number in kept else "" for number, line in enumerate(lines, 1)).rstrip()


class _Search:
    """A search for the statements that must run to recreate some of a notebook's objects.

    It uses work lists instead of recursion, because a submission's dependencies can nest deeper than Python's stack.
    """

    def __init__(self, program: Program, end: Position, whole: Collection[int]) -> None:
        self.program = program
        self.end = end
        self.whole = set(whole)
        self.picked: set[Position] = set()
        self.moved_up: dict[Position, set[Position]] = collections.defaultdict(set)
        self._needed: list[tuple[str, Position]] = []

    def run(self, wanted: Iterable[str], required: Iterable[Position]) -> None:
        """Select the `required` statements, and every statement that is needed by them or by the `wanted` names."""
        self._needed += [(name, self.end) for name in wanted]
        for position in required:
            self._pick(position)
        resolved = set()
        while self._needed:
            need = self._needed.pop()
            if need not in resolved:
                resolved.add(need)
                self._resolve(*need)

    def _resolve(self, name: str, at: Position) -> None:
        binding = self.program.binding(name, at)
        if binding is None:
            return
        if binding > at and at != self.end:
            self.moved_up[at].add(binding)
        # The statement at `at` may call a function that the statement at `binding` defines, so the globals that the
        # function reads are needed too.
        self._needed += [(used, at) for used in self.program.statements[binding].uses_later]
        for position in (binding, *self.program.changes(name, binding, self.end)):
            self._pick(position)

    def _pick(self, position: Position) -> None:
        positions = [position]
        if position.cell in self.whole:
            self.whole.remove(position.cell)
            positions += self.program.in_cell(position.cell, self.end)
        for one in set(positions) - self.picked:
            self.picked.add(one)
            statement = self.program.statements[one]
            self._needed += [(name, one) for name in statement.uses_now]
            self._needed += [(name, self.end) for name in statement.uses_later]

    def in_running_order(self) -> list[Position]:
        """Return the selected statements in the order in which they must run.

        This is notebook order, except that a definition that comes after its first use is moved before that use.
        """
        order: list[Position] = []
        seen: set[Position] = set()
        stack = [(position, False) for position in sorted(self.picked, reverse=True)]
        while stack:
            position, is_ready = stack.pop()
            if is_ready:
                order.append(position)
            elif position not in seen:
                seen.add(position)
                stack.append((position, True))
                stack += [(needed, False) for needed in sorted(self.moved_up[position], reverse=True)]
        return order
