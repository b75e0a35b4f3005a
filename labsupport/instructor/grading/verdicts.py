"""Look up the verdicts that the journal has recorded for the learners' answers.

Nothing here runs a check; `grading.judging` does that.
"""

from __future__ import annotations

import dataclasses
import errno
import functools
import hashlib
import os
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from labsupport.instructor.grading.assembly.borrowing import borrowed
from labsupport.instructor.grading.collect import Notebook
from labsupport.instructor.grading.execution.orders import Judgment
from labsupport.instructor.grading.journal import Journal, verdict_key
from labsupport.lessons import catalogue
from labsupport.lessons.catalogue import lesson_of
from labsupport.node.verdict import Cause, Outcome, Verdict
from labsupport.questions.question import Question
from labsupport.submissions.assemble import Assembled, Pristine
from labsupport.submissions.later_requirements import apply_exemption
from labsupport.submissions.reasons import Kind, Reason, about

SUSPECT_FAILURE = (
    "the reference solution {result} with seed {seed} on {machine}, so this result cannot be trusted; "
    "{advice} (the answer's verdict was: {summary})"
)
NO_SOCKETS = (
    "under Landlock, a question can open sockets only if its notebook uses Redis, Nats or RabbitMQ, "
    "so grade again on a machine with namespaces (see docs/hosting.md)"
)
ONLY_GIVEN_FILES = (
    "a question has no internet in the sandbox, and only the files that `release` lists. If the notebook reads a URL "
    "or an absolute path, save that file beside it, read it by name, and release again. Otherwise run `release` on "
    "that machine to test the solution"
)
SAVED_PASS = "the saved notebook shows PASS for {exercise}, but the grader's verdict is {outcome}: {summary}"
SPOILED = (
    "this answer does better with your solutions in place of the learner's other answers and without their added "
    "cells, so those have probably spoiled the data or the server that its tests use"
)
# This text omits the seed, because Gradescope shows it to learners who can still resubmit.
SEED_FAILURE = "passes the check with the default seed, but fails with the class's seed"
STAGE_FAILURE = "passes stage {done} with the default seed, but fails stage {failed} with the class's seed"
SECRET_SEEDS = 2**52  # A seed from this number on is too large to guess, and JavaScript still reads it exactly.


@functools.lru_cache
def seed_of(lesson: str, seed: int) -> int:
    """Return the seed of one lesson's checks. Its feedback shows it, so it must not reveal the term's secret `seed`."""
    if seed < SECRET_SEEDS:
        return seed
    return int(hashlib.sha256(f"{seed} {catalogue.name_of(lesson)}".encode()).hexdigest(), 16) % 10**6


class Job(NamedTuple):
    """The key of one answer to judge: the digest of a notebook's contents, and an exercise ID."""

    digest: str
    exercise: str


class Judged(NamedTuple):
    """The verdict on an answer, and why the instructor must review it. `review` is empty if there is no reason."""

    verdict: Verdict
    review: str = ""


@dataclasses.dataclass(frozen=True)
class Verdicts:
    """A read-only view of the verdicts in a journal.

    Args:
        lessons: The lessons by number, with the exercises that are graded.
        journal: Stores the verdicts, so that an interrupted run can resume.
        seed: The term's seed. See `seed_of`.
        course: The fingerprint of this version of the course.
    """

    lessons: Mapping[str, Pristine]
    journal: Journal
    seed: int
    course: str = ""

    def seed_for(self, exercise: str) -> int:
        """Return the seed of an exercise's check."""
        return seed_of(lesson_of(exercise), self.seed)

    def judged(
        self, notebook: Notebook, answer: Assembled, seed_failures: str = "review", partial: bool = False
    ) -> Judged:
        """Return the final verdict on one answer in a notebook, and any reason why the instructor must review it.

        Args:
            seed_failures: The setting of term.toml for a failed answer that passes with the default seed.
            partial: Whether stages earn points, so that this setting also covers a stage that passes only then.
        """
        exercise = answer.exercise
        seed = self.seed_for(exercise)
        judgment = self.stored(notebook, exercise)
        if judgment is None:
            judgment = Judgment(Verdict(exercise, answer.outcome, answer.missing, seed=seed), review=answer.mismatch)
        verdict = apply_exemption(judgment.verdict, answer)
        if judgment.is_suspect and (verdict.outcome is Outcome.FAIL or judgment.verdict.outcome is Outcome.PASS):
            verdict = Verdict(exercise, Outcome.UNKNOWN, self._why_suspect(judgment, seed), seed=seed)
        is_seed_failure = verdict.outcome in (Outcome.FAIL, Outcome.NOT_STARTED) and judgment.passes_default_seed
        if is_seed_failure and seed_failures == "pass":
            summary = f"your answer earns its points: it {SEED_FAILURE} ({verdict.summary})"
            verdict = Verdict(exercise, Outcome.PASS, summary, seed=seed)
        if verdict and (how := borrowed(answer)):
            return Judged(verdict, f"{exercise}: {how}")
        if verdict.outcome in (Outcome.PASS, Outcome.UNKNOWN):
            return Judged(verdict)
        if is_seed_failure and seed_failures == "review":
            return Judged(verdict, Reason(Kind.SEED_FAILURE, exercise=exercise, summary=verdict.summary))
        if judgment.is_spoiled:
            return Judged(verdict, about(exercise, SPOILED))
        if answer.saved_pass and not is_seed_failure and verdict.cause is not Cause.HIDDEN_TEST:
            outcome = verdict.outcome.value.upper()
            return Judged(verdict, SAVED_PASS.format(exercise=exercise, outcome=outcome, summary=verdict.summary))
        reason = answer.review or judgment.review
        if partial and judgment.further is not None:
            if seed_failures == "pass":
                verdict = judgment.further
            elif seed_failures == "review":
                reason = reason or STAGE_FAILURE.format(
                    done=judgment.further.stages_done, failed=verdict.stages_done + 1
                )
        return Judged(verdict, about(exercise, reason) if reason else "")

    def count_outdated(self, notebooks: Sequence[Notebook]) -> int:
        """Return how many answers have a verdict from another version of the course."""
        stored = [self.stored(one, answer.exercise) for one, answer in self.answers(notebooks) if not answer.missing]
        return sum(judgment is not None and judgment.course != self.course for judgment in stored)

    def answers(self, notebooks: Sequence[Notebook]) -> Iterator[tuple[Notebook, Assembled]]:
        """Yield a pair of a notebook and an answer for each exercise that is being graded in these notebooks."""
        graded = {exercise.id for one in self.lessons.values() for exercise in one.lesson.exercises}
        return ((one, answer) for one in notebooks for answer in one.exercises if answer.exercise in graded)

    def stored(self, notebook: Notebook, exercise: str) -> Judgment | None:
        """Return the recorded judgment of a notebook's answer, or None if it has not been judged."""
        if judgment := self.get(Job(notebook.digest, exercise)):
            return judgment
        # Earlier releases of the grader stored verdicts under the hash of the notebook file alone, without the
        # learner's modules. Look for such a verdict too.
        judgment = self.get(Job(notebook.file_digest, exercise))
        return judgment if judgment and not judgment.course else None

    def get(self, job: Job) -> Judgment | None:
        """Return the result that the journal has for the notebook and exercise that `job` identifies, or None."""
        return self.journal.get(verdict_key(job.digest, job.exercise, self.seed), Judgment)

    def _why_suspect(self, judgment: Judgment, seed: int) -> str:
        """Return the explanation that replaces a failure which the reference solution has not confirmed."""
        has_failed = judgment.reference is Outcome.FAIL
        advice = "grade again with another --seed" if has_failed else "grade again"
        if judgment.worker:
            advice = "grade again without that worker, or with another --seed"
        exercises = (exercise for one in self.lessons.values() for exercise in one.lesson.exercises)
        if has_failed and any(isinstance(one, Question) and one.id == judgment.verdict.exercise for one in exercises):
            advice = ONLY_GIVEN_FILES  # No seed changes a question's verdict.
            if os.strerror(errno.EAFNOSUPPORT) in f"{judgment.review} {judgment.verdict.summary}":
                advice = NO_SOCKETS
        return SUSPECT_FAILURE.format(
            result=("fails" if judgment.verdict else "also fails") if has_failed else "gave no result",
            seed=seed,
            machine=f"worker {judgment.worker}" if judgment.worker else "this machine",
            advice=advice,
            summary=judgment.verdict.summary,
        )
