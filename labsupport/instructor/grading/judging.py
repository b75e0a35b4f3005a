"""Obtain a verdict for every submitted answer from a pool of grading processes, and record it in the journal.

Three rules protect a correct answer from a wrong verdict:

1. A failure on an overloaded machine is judged again while nothing else runs.
2. If the notebook checks an exercise several times, each of those attempts is judged until one passes.
3. If a learner fails an exercise, its reference solution is then judged with the same seed on the same machine. Unless
   that passes, the seed or the machine may be at fault, so the learner's verdict is *unknown*, and the next run judges
   both again. A local run judges each reference solution once, at its end. The grader cannot choose which remote worker
   takes a request, so there each request carries the reference solutions, and the worker judges those of the failures.

A result that the grader's environment may have caused is provisional, and every run judges that answer again. Any other
verdict stays in the journal when the course is updated, so marks never change unless the instructor asks for it.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence

from labsupport.checks.exercise import Exercise
from labsupport.documents import starters
from labsupport.instructor.grading.collect import Notebook
from labsupport.instructor.grading.execution.orders import Code, Judgment, Order, Runner, is_unproven_pass
from labsupport.instructor.grading.journal import verdict_key
from labsupport.instructor.grading.verdicts import Job, Verdicts
from labsupport.lessons.catalogue import lesson_of
from labsupport.node.verdict import Cause, Outcome, Verdict
from labsupport.questions.question import Question
from labsupport.submissions.assemble import Assembled

CRASHED = "this answer crashed every grading process that ran it; please review it manually"
BUSY = "the check timed out on a busy machine, so the result is unknown; the next run judges it again"
# An attempt is sent to the remote workers up to this many times while the reference solution fails with it.
REMOTE_ROUNDS = 3


@dataclasses.dataclass(frozen=True)
class Judge:
    """Judges the answers of a class.

    Args:
        verdicts: The verdicts so far. New ones are appended to their journal.
        timeout_s: The time limit of one check.
        cell_s: The time limit of the cells that define one answer.
        is_remote: Whether the pool sends the requests to workers on other machines.
    """

    verdicts: Verdicts
    timeout_s: float
    cell_s: float
    is_remote: bool = False

    def judge(
        self,
        notebooks: Sequence[Notebook],
        pool: Runner,
        progress: Callable[[int, int], None],
        again: Collection[str] = (),
        replace_outdated: bool = False,
    ) -> None:
        """Judge every answer that has no final verdict in the journal. Identical notebooks are judged once.

        Args:
            progress: Called with the number of judged answers and their total.
            again: The digests of notebooks whose verdicts in the journal are replaced.
            replace_outdated: Whether to judge answers again if their verdicts come from another version of the course.
        """
        pending = {}
        answers = self.outstanding(notebooks, again, replace_outdated)
        for job, answer in answers.items():
            attempts = [Code(other.parts, other.files, answer.python) for other in answer.alternatives]
            pending[job] = [Code(answer.parts, answer.files, answer.python), *attempts]
        progress(0, len(pending))
        # A local failure enters the journal only with the reference solution's outcome. After an interruption, it could
        # otherwise be confirmed on another machine, or on one that has been repaired since.
        unconfirmed = {}
        for done, (job, judgment) in enumerate(self._best_attempts(pending, pool), 1):
            if answers[job].is_begun:
                judgment = dataclasses.replace(judgment, verdict=starters.as_begun(judgment.verdict))
            if answers[job].mismatch and judgment.verdict.outcome is not Outcome.PASS:
                judgment = dataclasses.replace(judgment, review=answers[job].mismatch)
            may_be_ours = judgment.verdict.outcome is Outcome.FAIL and judgment.verdict.cause is not Cause.UNFINISHED
            may_be_ours |= is_unproven_pass(judgment, self._exercise(job.exercise))
            if may_be_ours and not self.is_remote and self._references([job.exercise]):
                unconfirmed[job] = judgment
            else:
                self._store(job, judgment)
            progress(done, len(pending))
        self._confirm_locally(unconfirmed, pool)

    def outstanding(
        self, notebooks: Sequence[Notebook], again: Collection[str] = (), replace_outdated: bool = False
    ) -> dict[Job, Assembled]:
        """Return the answers that `judge` would run with these arguments."""
        answers = {}
        for notebook, answer in self.verdicts.answers(notebooks):
            stored = self.verdicts.stored(notebook, answer.exercise)
            is_outdated = replace_outdated and stored is not None and stored.course != self.verdicts.course
            is_needed = stored is None or is_outdated or stored.is_provisional or notebook.digest in again
            if is_needed and not answer.missing:
                answers[Job(notebook.digest, answer.exercise)] = answer
        return answers

    def _confirm_locally(self, failures: Mapping[Job, Judgment], pool: Runner) -> None:
        """Judge the reference solution of each failed exercise once, and record the failures with its outcome."""
        references = self._references(sorted({job.exercise for job in failures}))
        attempts = {}
        for exercise, code in references.items():
            # One run serves the questions of a notebook. Other exercises are judged side by side.
            name = lesson_of(exercise) if isinstance(self._exercise(exercise), Question) else exercise
            attempts[Job(f"reference solution {name}", exercise)] = code
        for reference_job, reference in self._trusted(attempts, pool):
            for job, failure in failures.items():
                if job.exercise == reference_job.exercise:
                    self._store(job, dataclasses.replace(failure, reference=reference.verdict.outcome))

    def _exercise(self, exercise_id: str) -> Exercise:
        exercises = self.verdicts.lessons[lesson_of(exercise_id)].lesson.exercises
        return next(one for one in exercises if one.id == exercise_id)

    def _references(self, exercises: Iterable[str]) -> dict[str, Code]:
        """Return the reference solutions of these exercises. The learners' edition of the course has none."""
        found = {}
        for exercise in exercises:
            lesson = self.verdicts.lessons[lesson_of(exercise)]
            if reference := lesson.references.get(exercise):
                found[exercise] = Code(reference.parts, reference.files)
        return found

    def _store(self, job: Job, judgment: Judgment) -> None:
        key = verdict_key(job.digest, job.exercise, self.verdicts.seed)
        self.verdicts.journal.put(key, dataclasses.replace(judgment, course=self.verdicts.course))

    def _best_attempts(self, answers: Mapping[Job, Sequence[Code]], pool: Runner) -> Iterator[tuple[Job, Judgment]]:
        """Judge a learner's attempts at each exercise until one passes, and yield the best result per exercise."""
        left = {job: list(attempts) for job, attempts in answers.items()}
        best: dict[Job, Judgment] = {}
        while left:
            for job, judgment in self._confirmed({job: attempts.pop(0) for job, attempts in left.items()}, pool):
                best[job] = _better(best.get(job, judgment), judgment)
                if judgment.verdict.outcome is Outcome.PASS or not left[job]:
                    del left[job]
                    yield job, best.pop(job)

    def _confirmed(self, attempts: Mapping[Job, Code], pool: Runner) -> Iterator[tuple[Job, Judgment]]:
        """Judge each attempt and yield its result, retrying if a remote worker also failed the reference solution.

        Another worker may take the retry. After the last round, a suspect failure is yielded as it is.
        """
        for round_number in range(1, REMOTE_ROUNDS + 1):
            retries = {}
            for job, judgment in self._trusted(attempts, pool, round_number):
                if judgment.is_suspect and round_number < REMOTE_ROUNDS:
                    retries[job] = attempts[job]
                else:
                    yield job, judgment
            if not retries:
                return
            attempts = retries

    def _trusted(
        self, attempts: Mapping[Job, Code], pool: Runner, round_number: int = 1
    ) -> Iterator[tuple[Job, Judgment]]:
        """Judge each attempt and yield its result, retrying when an overload or a crash makes the result unreliable.

        An attempt that failed while processor time was scarce is judged again, alone. So is each exercise of a notebook
        whose grading process crashed, so that the exercise which causes the crash is the only one affected.
        """
        by_notebook: dict[str, dict[str, Code]] = {}
        for job, attempt in attempts.items():
            by_notebook.setdefault(job.digest, {})[job.exercise] = attempt
        doubtful = []
        # The keys include the round, because a remote pool returns the stored reply to a request that it has seen.
        orders = {(digest, round_number): self._order(some) for digest, some in by_notebook.items()}
        for (digest, _), reply in pool.run(orders):
            for exercise in by_notebook[digest]:
                if reply and not reply.judgments[exercise].starved:
                    yield Job(digest, exercise), reply.judgments[exercise]
                else:
                    doubtful.append(Job(digest, exercise))
        for job in doubtful:
            [(_, reply)] = pool.run({(job, round_number): self._order({job.exercise: attempts[job]}, alone=True)})
            if reply is None or reply.judgments[job.exercise].starved:
                summary = BUSY if reply else CRASHED
                seed = self.verdicts.seed_for(job.exercise)
                yield job, Judgment(Verdict(job.exercise, Outcome.UNKNOWN, summary, seed=seed))
            else:
                yield job, reply.judgments[job.exercise]

    def _order(self, attempts: dict[str, Code], alone: bool = False) -> Order:
        return Order(
            exercises=attempts,
            seed=self.verdicts.seed_for(min(attempts)),
            timeout_s=self.timeout_s,
            cell_s=self.cell_s,
            alone=alone,
            references=self._references(attempts) if self.is_remote else {},
        )


def _better(first: Judgment, second: Judgment) -> Judgment:
    """Return the better result of two attempts. Unless it is a pass, it keeps either attempt's reason for a review."""
    best = max(first, second, key=_rank)
    if best.verdict.outcome is Outcome.PASS:
        return best
    further = [one for one in (first.further, second.further) if one is not None and one.credit > best.verdict.credit]
    return dataclasses.replace(
        best,
        further=max(further, key=lambda one: one.credit, default=None),
        review=best.review or first.review or second.review,
        passes_default_seed=first.passes_default_seed or second.passes_default_seed,
        is_spoiled=first.is_spoiled or second.is_spoiled,
    )


def _rank(judgment: Judgment) -> tuple[int, float, bool, bool]:
    """Return a sort key that is higher for a better result of an attempt.

    An attempt that could not be judged, or whose failure is suspect, might have passed, so it ranks above a failure.
    Attempts that did not pass are ranked by their partial credit.
    """
    outcome = Outcome.UNKNOWN if judgment.is_suspect else judgment.verdict.outcome
    level = {Outcome.PASS: 2, Outcome.UNKNOWN: 1}.get(outcome, 0)
    return level, judgment.verdict.credit, outcome is Outcome.FAIL, judgment.passes_default_seed
