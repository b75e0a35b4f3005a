"""Define `Question`, and the file in which ``release`` stores a lesson's questions."""

from __future__ import annotations

import dataclasses
import json
import re
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from labsupport.checks.exercise import Exercise, Lesson
from labsupport.errors import LearnerError

if TYPE_CHECKING:
    from labsupport.checks.answer import Answer

FILE_NAME = "questions.json"
MAGIC = re.compile(r"%%check (\d+\.\d+)\s*")  # This is the first line of a learner's test cell.
SETUP_CELL = "enable-tests-{number}"
CELLS = "cells"  # This is the `Answer.kind` of an answer to a question.
LESSON_MODULE = '''"""`release` wrote this file. The lesson's title and its questions come from questions.json."""

from labsupport.authoring import Lesson

LESSON = Lesson(title="", notebook="{notebook}", exercises=())
'''


class Step(NamedTuple):
    """Something to run before the tests: the instructor's `source`, or else the learner's definitions of `names`."""

    source: str
    names: Sequence[str]


class Script(NamedTuple):
    """The source of a test cell, the steps that precede it, and the class names of the servers that they use."""

    tests: str = ""
    steps: Sequence[Step] = ()
    servers: Sequence[str] = ()


@dataclasses.dataclass(frozen=True)
class Question(Exercise):
    """An exercise whose check is one test cell. It `takes` the names that the tests need from its exercise cell.

    Attributes:
        cell: The ID of the test cell in the solved notebook. The question's number stays with that cell.
        script: The tests that learners can run.
        needs: The names that the tests, including the hidden ones, need from any exercise cell.
        has_servers, has_hidden: Whether any test uses a server, and whether any is hidden.
        folder: The lesson's folder in lab_checks/.
    """

    checked_by: str = "labsupport.questions.check"
    cell: str = ""
    script: Script = dataclasses.field(default_factory=Script)
    needs: tuple[str, ...] = ()
    has_servers: bool = False
    has_hidden: bool = False
    folder: Path = dataclasses.field(default_factory=Path)

    @property
    def call(self) -> str:
        return f'check("{self.id}")'

    @property
    def needs_servers(self) -> bool:
        return self.has_servers

    @property
    def _is_recorded(self) -> bool:
        return False

    def answer(self, cells: Iterable[str]) -> Answer:
        """Return the answer that these cells give when they run in this order."""
        from labsupport.checks.answer import Answer  # Listing the lessons does not need this slow import.

        return Answer(self.takes, CELLS, json.dumps(list(cells)).encode())


class Released(NamedTuple):
    """A lesson's title, its questions, and the ID of each question that it has ever had, by the ID of its test cell."""

    title: str
    questions: Sequence[Question]
    ids: Mapping[str, str]

    def text(self) -> str:
        """Return the text of the file, which learners receive."""
        names = ("id", "title", "points", "takes", "cell", "script", "needs", "has_servers", "has_hidden")
        questions = [{name: getattr(one, name) for name in names} for one in self.questions]
        return json.dumps({"title": self.title, "questions": questions, "ids": self.ids}, indent=1) + "\n"

    def added_to(self, lesson: Lesson) -> Lesson:
        """Return `lesson` with these questions after the exercises that its module defines."""
        exercises = (*lesson.exercises, *self.questions)
        return dataclasses.replace(lesson, title=lesson.title or self.title, exercises=exercises)


def released(folder: Path) -> Released:
    """Return what the last ``release`` stored in a lesson's folder in lab_checks/."""
    path = folder / FILE_NAME
    if not path.is_file():
        return Released("", (), {})
    try:
        stored = json.loads(path.read_bytes())
        return Released(stored["title"], [_question(one, folder) for one in stored["questions"]], dict(stored["ids"]))
    except (ValueError, LookupError, TypeError):
        raise LearnerError(f"{path} is damaged.", do="restore it from Git, or from the learners' edition") from None


def _question(fields: dict[str, Any], folder: Path) -> Question:
    tests, steps, servers = fields["script"]
    fields["script"] = Script(tests, [Step(*step) for step in steps], servers)
    fields["takes"] = tuple(fields["takes"])
    fields["needs"] = tuple(fields["needs"])
    return Question(**fields, folder=folder)


def call_in(source: str) -> str:
    """Return the `Exercise.call` that a check cell stands for."""
    found = MAGIC.match(source)
    return f'check("{found[1]}")' if found else source.strip()
