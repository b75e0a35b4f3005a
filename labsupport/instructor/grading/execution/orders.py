"""The records that the grader and its grading processes exchange. `submissions.records` converts them to JSON."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator, Mapping
from typing import Protocol, TypeVar

from labsupport.checks.exercise import Exercise
from labsupport.node.verdict import Outcome, Verdict
from labsupport.questions.question import Question
from labsupport.submissions.attempts import Part
from labsupport.submissions.contents import FileContents, FileRequest

Key = TypeVar("Key")


@dataclasses.dataclass(frozen=True)
class Settings:
    """The configuration of a grading process, which it receives as its first message.

    Attributes:
        modules: The modules that have a `LESSON`, and a `FOLDER` if its notebook is not in lessons/.
        isolated: Whether this machine can isolate submitted code with namespaces.
        landlock_abi: The version of Landlock to use otherwise, or 0.
        first_exercises: The exercises of the first request, whose generated modules the sandbox shows from the start.
    """

    modules: tuple[str, ...]
    isolated: bool
    landlock_abi: int = 0
    first_exercises: tuple[str, ...] = ()


@dataclasses.dataclass(frozen=True)
class Code:
    """One attempt at an exercise: the cells to run, the learner's files by path, and their version of Python."""

    parts: tuple[Part, ...]
    files: dict[str, str] = dataclasses.field(default_factory=dict)
    python: str = ""


@dataclasses.dataclass(frozen=True)
class Order:
    """A request to a grading process: files to read, or exercises of one notebook to judge.

    An order without `files` is self-contained, so another machine can execute it.

    Attributes:
        exercises: The code to judge, by exercise ID.
        seed: The random seed of the checks.
        timeout_s: The time limit of each check.
        cell_s: The time limit of the cells that define one answer.
        alone: Whether no other grading request runs at the same time.
        references: The reference solutions by exercise ID, which a remote worker judges after a failed answer.
    """

    files: tuple[FileRequest, ...] = ()
    exercises: dict[str, Code] = dataclasses.field(default_factory=dict)
    seed: int = 0
    timeout_s: float = 300.0
    cell_s: float = 20.0
    alone: bool = False
    references: dict[str, Code] = dataclasses.field(default_factory=dict)


@dataclasses.dataclass(frozen=True)
class Judgment:
    """A grading process's result for one exercise: the verdict, and how far it can be trusted.

    Attributes:
        starved: Whether the machine was too busy to trust the verdict. See `execution.pace`.
        review: A reason to think that the answer passes in the learner's notebook, or an empty string.
        course: The `fingerprint` of the course version that produced the verdict. It is set in the journal, and is
            empty in migrated verdicts.
        reference: For a failure or an `is_unproven_pass`, the outcome of the reference solution on the same machine.
            It is None if the reference solution was not judged.
        worker: The name of the remote worker that judged the reference solution, or an empty string.
        passes_default_seed: For a failure, whether the answer passes the check as a learner runs it.
        further: The failure that a learner sees, if it is in a later stage than `verdict`.
        hidden_failure: The failed hidden test with its values. Learners see it only with `Rules.show_hidden_tests`.
        is_spoiled: Whether a question failed only because of what the learner's other cells left behind.
    """

    verdict: Verdict
    starved: bool = False
    review: str = ""
    course: str = ""
    reference: Outcome | None = None
    worker: str = ""
    passes_default_seed: bool = False
    further: Verdict | None = None
    hidden_failure: Verdict | None = None
    is_spoiled: bool = False

    @property
    def is_suspect(self) -> bool:
        """Return whether the machine or the seed may have caused this failure, because the reference did not pass."""
        return self.reference not in (None, Outcome.PASS)

    @property
    def is_provisional(self) -> bool:
        """Return whether the grader's environment may have caused this result, so that the next run judges it again."""
        return self.verdict.outcome is Outcome.UNKNOWN or self.is_suspect or bool(self.review)


def is_unproven_pass(judgment: Judgment, exercise: Exercise) -> bool:
    """Return whether a pass counts only if the reference solution passes too.

    If the solution of an earlier release's question fails from top to bottom, its test may pass a wrong answer.
    """
    is_untried = isinstance(exercise, Question) and not exercise.measured.has_passed
    return is_untried and judgment.verdict.outcome is Outcome.PASS


@dataclasses.dataclass(frozen=True)
class Reply:
    """The reply to a grading request: the contents of each requested file, and each exercise's result."""

    files: tuple[FileContents, ...] = ()
    judgments: dict[str, Judgment] = dataclasses.field(default_factory=dict)


class Runner(Protocol):
    """The interface of a pool that executes grading requests, on this machine or on others."""

    def run(self, orders: Mapping[Key, Order]) -> Iterator[tuple[Key, Reply | None]]:
        """Execute the grading requests, and yield each request's key and reply exactly once.

        The reply is None if the request crashed its grading process.
        """
