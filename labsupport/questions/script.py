"""Describe what runs for one question: the instructor's cells down to its tests, and the learner's work."""

from __future__ import annotations

import enum
import hashlib
import re
from collections.abc import Sequence
from typing import Any, NamedTuple

SKIP_TAG = "skip-execution"  # nbclient also skips a cell with this tag.


class Role(str, enum.Enum):
    """Who wrote a cell, and why it runs."""

    GIVEN = "given"
    SKIPPED = "skipped"  # This is a given cell with `SKIP_TAG`. It supplies only the imports that other cells need.
    TEST = "test"  # Later cells may need what it prepares, so its other statements still run after a failure.
    IMPORTS = "imports"  # These are the imports of a solution, which another right answer may lack.
    ANSWER = "answer"
    OWN = "own"  # This is the answer that the question tests.
    ADDED = "added"


ANSWERS = (Role.ANSWER, Role.OWN)
LEARNERS = (*ANSWERS, Role.ADDED)


class Cell(NamedTuple):
    """A code cell. In a `Script`, an answer is an empty place for the learner's cell.

    Attributes:
        name: Its ID in the lesson, or "".
        left_out: The indexes of its top-level statements that do not run.
        names: The names that an answer is meant to define or change, as far as the instructor's code uses them.
        has_effects: Whether an answer's solution does more than define names.
        stop: Where the learner's kernel stopped running it; see `Work`.
    """

    name: str
    role: Role
    source: str = ""
    left_out: Sequence[int] = ()
    names: Sequence[str] = ()
    has_effects: bool = False
    stop: Sequence[Any] = ()

    @property
    def question(self) -> str:
        """Return the ID of a test cell's question, or "". Release 1.7.0 did not store it."""
        found = re.fullmatch(r"check-(\d+)-(\d+)", self.name)
        return f"{found[1]}.{found[2]}" if found else ""

    def key(self, index: int) -> str:
        """Return what identifies one of its statements in the other runs of the notebook."""
        from labsupport import statements  # Listing the lessons does not need this slow import.

        text = self.source
        if self.role is Role.TEST:  # Hidden tests change the index of a statement only if they are above it.
            last = max((one.last for one in statements.statements(text)[: index + 1]), default=0)
            text = "\n".join(statements.as_python(text).split("\n")[:last])
        digest = hashlib.sha256(f"{self.name} {text}".encode(errors="replace")).hexdigest()
        return f"{digest[:16]} {index}"

    def has(self, key: str) -> bool:
        """Return whether a `key` is that of one of its statements."""
        return self.key(int(key.partition(" ")[2])) == key


class Script(NamedTuple):
    """The source of a test cell, and the instructor's cells above it.

    Attributes:
        servers: The class name of each server that the tests get. Three replicas have the same name three times.
        needs: The names that the tests need from answers.
        below: The IDs of the lesson's other code cells.
        seed: The seed of the module `random`.
        full_score: The final number of the test cell that earns all the points, or 0 if that number means nothing.
    """

    tests: str = ""
    cells: Sequence[Cell] = ()
    servers: Sequence[str] = ()
    needs: Sequence[str] = ()
    below: Sequence[str] = ()
    seed: int = 0
    full_score: float = 0

    @classmethod
    def from_json(cls, fields: Sequence[Any]) -> Script:
        """Build a script from its parsed JSON form."""
        script = cls(*fields)
        cells = [Cell(name, Role(role), *rest) for name, role, *rest in fields[1]]
        # Release 1.7.0 stored a list of slow statements in the place of the seed.
        return script._replace(cells=cells, seed=script.seed if isinstance(script.seed, int) else 0)


class Asked(NamedTuple):
    """A test cell whose result a run must explain. See `Script` for `needs` and `full_score`.

    Attributes:
        name, own: The IDs of the test cell and of the answer that it tests.
        may_guess: See `attempts.retries`.
    """

    name: str
    own: str
    needs: Sequence[str]
    full_score: float
    may_guess: bool


class Work(NamedTuple):
    """A cell of a learner's notebook, or one that their kernel has run.

    Attributes:
        name: Its ID, or "" if that is unknown.
        stop: If the cell failed in the kernel, the index of the failing statement, and the exception's class and text.
    """

    name: str
    source: str
    stop: Sequence[Any] = ()
