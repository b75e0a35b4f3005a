"""Try a question's solution, to find out which of the instructor's cells its tests run below.

The given cells run, and the other test cells do not, unless the tests use their names. That changes only if the
solution then fails. ``release`` stores the plan for learners, and each grading process works it out again.
"""

from __future__ import annotations

import ast
import hashlib
import json
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import NamedTuple

from labsupport import statements
from labsupport.checks.answer import Answer, ChildEnded
from labsupport.checks.run import Decided, Run
from labsupport.node.verdict import Outcome
from labsupport.questions.events import CHANGED, SLOW
from labsupport.questions.links import Link
from labsupport.questions.names import DEFINITIONS, Names, nodes, reads
from labsupport.questions.script import Cell, Role, Script
from labsupport.questions.trying import Tester


class Plan(NamedTuple):
    """The script that answers are tested with, what its author should know, and the files that the solution writes."""

    script: Script
    notes: list[str]
    outputs: set[str]


_plans: dict[str, Plan] = {}
_slow: dict[str, set[tuple[str, str, int]]] = {}  # For each lesson, a given cell's ID and source, and a statement.
_endless: dict[str, set[str]] = {}  # See `Tester.endless`. Each lesson has its own.


def planned(link: Link, files: Mapping[str, str], answer: Answer, run: Run) -> Plan:
    """Return the plan of a test cell. Its trials start in the same way as the processes of `answer`."""
    key = hashlib.sha256(json.dumps([link.script, link.solutions, files]).encode()).hexdigest()
    if key in _plans:
        return _plans[key]
    trial = _Trial(link, files, answer, run)
    script = trial.choose()
    plan = Plan(script or next(_candidates(link)), list(_notes(link, script)) if script else [], trial.outputs)
    if script:
        _plans[key] = plan
    return plan


class _Trial:
    def __init__(self, link: Link, files: Mapping[str, str], answer: Answer, run: Run) -> None:
        self._link = link
        self._files = files
        self._solution = Answer((), "source", b"", launch=answer.launch)
        self._solution.interrupted = answer.interrupted
        lesson = str(getattr(run.exercise, "folder", ""))
        self._slow = _slow.setdefault(lesson, set())
        self._tester = Tester(self._solution, run, _endless.setdefault(lesson, set()))
        self.outputs: set[str] = set()

    def choose(self) -> Script | None:
        """Return the first script that the solution passes, or None."""
        for script in _candidates(self._link):
            if found := self._without_slow(script):
                return found
        # A given cell that calls an answer may have changed what the tests expect. As many as possible still run.
        script = _with(self._link.script, lambda cell: self._link.used.get(cell.name, ()))
        if not self._passed(script):
            return None
        for index, cell in enumerate(script.cells):
            if cell.role is Role.GIVEN and cell.left_out:
                cells = [*script.cells[:index], cell._replace(left_out=()), *script.cells[index + 1 :]]
                if self._passed(script._replace(cells=cells)):
                    script = script._replace(cells=cells)
        return self._without_slow(script)

    def _without_slow(self, script: Script) -> Script | None:
        """Return `script` if the solution passes, with its slow statements if it also passes without them."""
        tried = self._with_slow(script)
        found = self._passed(tried)
        if not found:
            return self._passed(script) if tried.slow else None
        now = self._with_slow(script)
        return found if now.slow == tried.slow else self._passed(now) or found

    def _passed(self, script: Script) -> Script | None:
        """Return `script` with the score that earns all points, if the solution passes."""
        work = {"work": list(self._link.solutions.items()), "is_history": False, "may_guess": False, "is_secret": True}
        try:
            score = self._tester.test(script, work, self._files)
        except (Decided, ChildEnded) as ending:
            if isinstance(ending, Decided) and ending.outcome is Outcome.UNKNOWN:
                raise
            return None
        finally:
            sources = {cell.name: cell.source for cell in script.cells}
            for child in self._solution.children[-1:]:
                self._slow.update((one["name"], sources[one["name"]], one["index"]) for one in child.heard(SLOW))
                self.outputs.update(*(event["names"] for event in child.heard(CHANGED)))
        script = script._replace(cells=[self._without_endless(cell) for cell in script.cells])
        if score is not None and score > script.full_score:  # This number is some other result.
            return script._replace(full_score=0)
        return script if score is None else script._replace(full_score=score)

    def _without_endless(self, cell: Cell) -> Cell:
        endless = {index for index in range(len(nodes(cell.source))) if cell.key(index) in self._tester.endless}
        return cell._replace(left_out=sorted({*cell.left_out, *endless}))

    def _with_slow(self, script: Script) -> Script:
        if script.servers:  # Any statement may write to a server, whatever names it uses.
            return script
        given = {(cell.name, cell.source) for cell in script.cells if cell.role is Role.GIVEN}
        slow = sorted((name, index) for name, source, index in self._slow if (name, source) in given)
        return script._replace(slow=slow)


def _candidates(link: Link) -> Iterator[Script]:
    """Yield scripts in which all given cells run, and ever different parts of the earlier test cells."""

    def everything(cell: Cell) -> Collection[int]:
        return range(len(nodes(cell.source)))

    def used(cell: Cell) -> Collection[int]:
        return link.used.get(cell.name, ()) if cell.role is Role.TEST else everything(cell)

    def with_objects(cell: Cell) -> Collection[int]:
        has_objects = not all(isinstance(nodes(cell.source)[index], DEFINITIONS) for index in used(cell))
        return everything(cell) if has_objects else used(cell)

    scripts = [_with(link.script, choice) for choice in (with_objects, used, everything)]
    yield from (script for index, script in enumerate(scripts) if script not in scripts[:index])


def _with(script: Script, kept: Callable[[Cell], Collection[int]]) -> Script:
    """Return a script in which only the `kept` statements of the given cells and the earlier test cells run."""
    cells = []
    for cell in script.cells:
        if cell.role not in (Role.GIVEN, Role.TEST):
            cells.append(cell)
        elif cell.role is Role.GIVEN or kept(cell):
            cells.append(cell._replace(left_out=sorted(set(range(len(nodes(cell.source)))) - set(kept(cell)))))
    return script._replace(cells=cells)


def _notes(link: Link, script: Script) -> Iterator[str]:
    """Describe how the marks can differ from those of running the whole notebook."""
    for cell in script.cells:
        if cell.role is Role.GIVEN and cell.left_out:
            why = "its cell does not finish, or makes the solution fail"
            yield f"runs without `{_first_line(cell, cell.left_out[0])}`, because {why}"
    if script.full_score != link.script.full_score:
        if script.full_score:
            yield f"gives the solution only {script.full_score:g} points; an answer that reaches those earns all"
        else:
            yield "gives no partial credit, because the solution scores 0 or too much, or the cell prints to stderr"
    cells = link.script.cells
    running = {cell.name: cell.left_out for cell in script.cells}
    given = Names([link.solutions.get(cell.name, cell.source) for cell in cells if cell.role is not Role.TEST])
    shared = given.reach(reads(script.tests)) & given.mutable
    for cell in (cell for cell in cells if cell.role is Role.TEST and running.get(cell.name, True)):
        for index, one in enumerate(statements.statements(cell.source)):
            is_call = isinstance(nodes(cell.source)[index], ast.Expr) or one.changes
            if is_call and (names := given.reach(one.uses_now) & shared) and not script.servers:
                yield f"does not see what an earlier test cell does to `{min(names)}`; prepare it in a given cell"
                return


def _first_line(cell: Cell, index: int) -> str:
    return ast.unparse(nodes(cell.source)[index]).partition("\n")[0]
