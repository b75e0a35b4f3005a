"""Work out what must run before a test cell: the instructor's statements, and the places of the learner's answers.

Only what the tests need runs, so that a broken answer cannot affect a question that does not use it.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence

from labsupport import statements
from labsupport.questions.question import Script, Step
from labsupport.slicing import Position, Program

# This matches `Redis()`, `Redis.shared()` and `labsupport.Redis()`, but not the client, `redis.Redis(...)`.
SERVER = re.compile(r"(?<![\w.])(?:labsupport\.)?([A-Z]\w+)(?:\.shared)?\(")


class _Lesson(Program):
    """A solved notebook in which an earlier test cell may define things, but changes nothing that others define."""

    def __init__(self, sources: Sequence[str], answers: Collection[int], tests: Collection[int]) -> None:
        super().__init__(sources)
        self._answers = answers
        self._tests = tests

    def binding(self, name: str, at: Position) -> Position | None:
        found = [one for one in self._bindings.get(name, ()) if one < at]
        # A test may patch an answer's global, and then assign it again to restore it.
        answered = {one.cell for one in found if one.cell in self._answers}
        patching = {
            one.cell for one in found if one.cell in self._tests and name in statements.used(self.sources[one.cell])
        }
        return next((one for one in reversed(found) if not (answered and one.cell in patching)), None)

    def changes(self, name: str, binding: Position, before: Position) -> list[Position]:
        found = super().changes(name, binding, before)
        if binding.cell in self._tests:
            return found
        # An answer that writes to a given server must not become a part of all later questions.
        return [one for one in found if one.cell == binding.cell or one.cell not in (*self._tests, *self._answers)]


def plan(source: str, above: Sequence[str], answers: Collection[int], tests: Collection[int]) -> tuple[Script, int]:
    """Return the script of the test cell `source`, and the index of the last answer that it uses, or else -1.

    Args:
        above: The code above it, with the solutions.
        answers, tests: The indexes of the exercise cells and of the test cells in `above`.
    """
    program = _Lesson(above, answers, tests)
    wanted = _reads(source)
    pieces = program.slice(wanted, program.end, whole=answers)
    given = {index for index, _ in pieces if index not in answers and index not in tests}
    defined = {name for index, text in pieces if index in given for name in statements.bound(text)}
    answered = {name for index in answers for name in statements.bound(above[index])}
    # A call such as `random.seed(1)` or `fill(client)` binds nothing, but belongs to the definitions in its cell.
    effects = [
        position
        for position, one in program.statements.items()
        if position.cell in given and one.uses_now & defined and not (one.binds or one.uses_now & answered)
        if not one.course_calls
    ]
    pieces = program.slice(wanted, program.end, whole=answers, also=effects)
    # A given function may call an answer that is defined below it.
    wanted |= {name for index, text in pieces if index not in answers for name in _reads(text)}
    steps: list[Step] = []
    own = -1
    for index, text in pieces:
        names = statements.bound(text)
        if index not in answers:
            steps.append(Step(text, sorted(names)))
            continue
        # The tests may rely on an import of the solution, which another right answer lacks.
        imports = [one for one in statements.statements(text) if one.is_import and one.binds & wanted]
        lines = text.split("\n")
        steps += [Step("\n".join(lines[one.first - 1 : one.last]), sorted(one.binds)) for one in imports]
        if asked := (names & wanted).difference(*(one.binds for one in imports)):
            steps.append(Step("", sorted(asked)))
            own = index
    return Script(source, steps, _servers("\n".join([source, *(text for _, text in pieces)]))), own


def _reads(source: str) -> set[str]:
    """Return the names that code takes from earlier cells. An answer may have the name of a built-in function."""
    everything = {name for one in statements.statements(source) for name in one.uses_now | one.uses_later}
    return (everything - statements.bound(source)) | statements.used(source)


def _servers(code: str) -> list[str]:
    if "labsupport" not in code:
        return []
    from labsupport.services import SYSTEMS  # Most questions do not need this slow import.

    return sorted(SYSTEMS.keys() & SERVER.findall(code))
