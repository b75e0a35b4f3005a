"""Compute the statistics that the instructor's overview page shows for the class."""

from __future__ import annotations

import collections
import statistics
from collections.abc import Sequence
from typing import NamedTuple

from labsupport.checks.exercise import Exercise, Lesson
from labsupport.instructor.grading.policy.rules import Assignment, Policy
from labsupport.instructor.grading.reports import canvas
from labsupport.instructor.grading.results import Results
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome

MAX_BINS = 16  # The labels of more bars would run together.
STEPS = (1, 2, 5, 10, 20, 50, 100, 200, 500, 1000)
PLAN_HEADER = ("name", "title", "work", "points", "due", "weight")
WEIGHTS_IN_CANVAS = (
    "With lms_deducts, your LMS computes the term total. In Canvas, put each assignment into an assignment group of "
    "its own, and give that group the weight above. Otherwise Canvas weighs the assignments by their points."
)


class Distribution(NamedTuple):
    """The final marks of the learners who submitted one lesson.

    Attributes:
        points: Their marks.
        bins: For each multiple of `step` points, how many marks are at least that and below the next.
        absent: How many listed learners submitted nothing.
    """

    lesson: Lesson
    points: Sequence[float]
    bins: Sequence[int]
    absent: int
    undecided: int
    excused: int
    step: int

    @property
    def mean(self) -> float:
        return statistics.fmean(self.points)

    @property
    def median(self) -> float:
        return statistics.median(self.points)


class ExerciseSummary(NamedTuple):
    """Statistics for one exercise: how many learners had each outcome (such as pass), and their mean points.

    The mean leaves out marks that await the instructor's decision.
    """

    exercise: Exercise
    outcomes: Sequence[int]
    mean: float | None


class Misconception(NamedTuple):
    """A known mistake, and the number of learners who made it."""

    exercise: str
    name: str
    learners: int
    explanation: str


def plan(policy: Policy) -> tuple[tuple[str, ...], ...]:
    """Return a row under `PLAN_HEADER` for each assignment that the LMS needs."""
    whole = sum(map(policy.weight, policy.assignments)) or 1
    rows = []
    for one in policy.assignments:
        name = one.rules.canvas_column or canvas.default_title(one)
        due = f"{one.rules.due:%Y-%m-%d %H:%M %Z}" if one.rules.due else "none"
        weight = f"{100 * policy.weight(one) / whole:.3g}%"
        rows.append((name, one.title, one.rules.marks or _work(one, policy), str(one.points), due, weight))
    return tuple(rows)


def _work(assignment: Assignment, policy: Policy) -> str:
    """Return an assignment's lessons. Of a lesson that it shares with another assignment, return its exercises."""
    shared = {number for other in policy.assignments if other.name != assignment.name for number in other.parts}
    stops = {stop.number for stop in catalogue.TOUR}
    if not stops.issubset(assignment.parts):
        shared |= stops
    parts = assignment.parts.items()
    names = [" ".join(sorted(part.ids)) if number in shared else catalogue.name_of(number) for number, part in parts]
    return " ".join(dict.fromkeys(names))


def distribution(results: Results, lesson: Lesson) -> Distribution:
    """Return the distribution of one lesson's marks."""
    papers = [paper for _, paper in results.papers(lesson)]
    points = [paper.exported_points for paper in papers if paper.is_final and paper.has_work]
    top = int(lesson.points)  # An assignment's maximum can be a fraction.
    step = next(step for step in STEPS if top // step < MAX_BINS)
    counts = collections.Counter(min(int(each), top) // step for each in points)
    return Distribution(
        lesson,
        points,
        bins=[counts[whole] for whole in range(top // step + 1)],
        step=step,
        absent=sum(paper.is_final and not paper.has_work for paper in papers),
        undecided=sum(bool(paper.open) for paper in papers),
        excused=sum(paper.excused and not paper.open for paper in papers),
    )


def exercises(results: Results) -> list[ExerciseSummary]:
    """Return a summary of each graded exercise. Its outcome counts follow the order of the `Outcome` enumeration."""
    outcomes: collections.Counter[tuple[str, Outcome]] = collections.Counter()
    points = collections.defaultdict(list)
    for paper in (paper for learner in results.learners for paper in learner.papers if paper.files):
        for mark in (mark for mark in paper.marks if not mark.is_excused):
            outcome = mark.verdict.outcome
            if mark.is_by_hand and not mark.is_unmarked:  # Like any answer, it passes with all of its points.
                outcome = Outcome.PASS if mark.points >= mark.exercise.points else Outcome.FAIL
            outcomes[mark.exercise.id, outcome] += 1
            if not paper.is_undecided(mark) and not paper.excused:
                points[mark.exercise.id].append(mark.points)
    return [
        ExerciseSummary(
            exercise,
            [outcomes[exercise.id, outcome] for outcome in Outcome],
            statistics.fmean(points[exercise.id]) if points[exercise.id] else None,
        )
        for exercise in results.exercises
    ]


def misconceptions(results: Results) -> list[Misconception]:
    """Return the known mistakes that occurred, the most frequent first."""
    marks = [mark for mark in results.marks if mark.verdict.misconception]
    counts = collections.Counter((mark.exercise.id, mark.verdict.misconception) for mark in marks)
    explanations = {mark.exercise.id: mark.exercise.misconceptions for mark in marks}
    return [
        Misconception(exercise, name.replace("_", " "), count, explanations[exercise].get(name, ""))
        for (exercise, name), count in sorted(counts.items(), key=lambda item: (-item[1], item[0]))
    ]
