"""Group the answers to an exercise by their mistake, and choose those that get one mark together.

Answers are preselected together only if they provably share a mistake: they have the same diagnosis, or else the same
code and verdict. An answer is not preselected if its mark would also settle a question in the queue, or if
the instructor has already adjusted that learner's total.
"""

from __future__ import annotations

import dataclasses
import functools
import itertools
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from labsupport.checks.exercise import Exercise
from labsupport.instructor.grading.early_stops import stops_early
from labsupport.instructor.grading.intake import spreadsheets
from labsupport.instructor.grading.policy.rules import Assignment
from labsupport.instructor.grading.results import Mark
from labsupport.instructor.grading.review import items
from labsupport.instructor.grading.review.desk import Desk
from labsupport.instructor.grading.review.items import Item, link
from labsupport.lessons.catalogue import TOUR_NAME
from labsupport.node.verdict import Cause, Outcome
from labsupport.questions.question import Question
from labsupport.submissions.written import WrittenAnswer

UNDIAGNOSED: dict[Outcome | Cause, str] = {
    Outcome.FAIL: "Failed",
    Cause.UNFINISHED: "In progress",
    Outcome.UNKNOWN: "Could not be judged",
    Outcome.NOT_STARTED: "Not started",
    Outcome.PASS: "Passed",
}
# Typing ahead must not give partial credit to the answers that passed or are missing.
WITHOUT_MISTAKE = (Outcome.PASS.name, Outcome.NOT_STARTED.name)


class Answer(NamedTuple):
    """One learner's answer to an exercise."""

    item: Item
    given: items.Answer

    @property
    def mark(self) -> Mark:
        return self.given.mark

    @property
    def scope(self) -> str:
        return self.given.scope

    @property
    def name(self) -> str:
        """The learner's name, with the answer's versions if the learner has several answers."""
        return f"{self.item.owner.name} {self.given.labels}".strip()

    @property
    def decision(self) -> tuple[str, str]:
        """The instructor's mark and comment."""
        return self.item.typed_mark(self.given), self.item.shown(self.given).get("comment", "")

    @property
    def is_marked(self) -> bool:
        """Whether the instructor has given it a mark, or has added points to its exercise."""
        points = self.item.cells(self.mark.exercise.id).get("points", "").lstrip("'")
        return bool(self.decision[0] or spreadsheets.number(points))

    @property
    def questions(self) -> list[str]:
        """The reasons in the queue that a mark for this answer would settle."""
        return self.item.questions(self.given)

    @property
    def adjustment(self) -> str:
        """The points added to the whole assignment."""
        points = self.item.cells(self.item.assignment.name).get("points", "").lstrip("'")
        return points if spreadsheets.number(points) else ""

    @property
    def is_pending(self) -> bool:
        """Whether a mark for this answer would replace no decision, add to none, and settle no question."""
        return not self.mark.is_decided and not self.adjustment and not self.questions


class Selection(NamedTuple):
    """The answers of a group that a page preselects, and the comment that they all have so far.

    Their mark is never filled in, because it would go to every answer that is selected next.
    """

    answers: Sequence[Answer] = ()
    comment: str = ""


@dataclasses.dataclass
class Group:
    """The answers to one exercise that have the same diagnosis, or else the same outcome."""

    assignment: str
    exercise: Exercise
    name: str
    title: str
    answers: list[Answer] = dataclasses.field(default_factory=list)

    @property
    def is_diagnosed(self) -> bool:
        return bool(self.answers[0].mark.verdict.misconception)

    @property
    def decided(self) -> int:
        return sum(one.mark.is_decided for one in self.answers)

    @property
    def early_stops(self) -> int:
        return sum(stops_early(one.mark) for one in self.answers)

    @functools.cached_property
    def batches(self) -> list[list[Answer]]:
        """The sets of answers that share a mistake. Those with similar verdicts are next to each other."""
        if self.is_diagnosed:  # One mark for all would lower an answer that has earned more stages.
            return [list(batch) for _, batch in itertools.groupby(sorted(self.answers, key=_earned), _earned)]
        if self.name == Outcome.PASS.name:
            return []
        return [list(batch) for _, batch in itertools.groupby(sorted(self.answers, key=_mistake), _mistake)]

    def position(self, learner: str) -> int:
        """Return the index of a learner's batch, or else that of the first one which still needs a mark."""
        for is_wanted in (lambda one: learner in (one.name, one.item.owner.name), lambda one: one.is_pending):
            for index, batch in enumerate(self.batches):
                if any(map(is_wanted, batch)):
                    return index
        return 0

    def selection(self, position: int) -> Selection:
        """Return what to preselect in a batch: the answers with a common decision, or else the pending ones."""
        answers = [one for batch in self.batches[position : position + 1] for one in batch if not one.questions]
        marks = {one.decision[0] for one in answers}
        if len(marks) == 1:
            comment = _shared_lines([one.decision[1] for one in answers])
            if any(marks) or comment:
                return Selection(answers, comment)
        return Selection([one for one in answers if one.is_pending])

    def starting_at(self, position: int) -> list[Answer]:
        """Return all answers, beginning with one batch."""
        return [one for batch in (*self.batches[position:], *self.batches[:position]) for one in batch] or self.answers

    def link(self, learner: str = "") -> str:
        """Return the address of the group's page, on which a learner's batch is selected."""
        query = {"learner": learner} if learner else {}
        return link("exercise", assignment=self.assignment, exercise=self.exercise.id, group=self.name, **query)

    def steps(self, start: int = 0, without: Collection[str] = ()) -> Iterator[str]:
        """Yield the address of each batch from `start` on that needs a mark, leaving out the learners `without`."""
        for batch in self.batches[start:]:
            names = [one.name for one in batch if one.is_pending and one.name not in without]
            yield from map(self.link, names[:1])


def _shared_lines(comments: Sequence[str]) -> str:
    """Return the shortest comment if all have it as whole lines, as they have a group's comment. Else return ""."""
    shortest = min(comments, key=len)
    return shortest if all(f"\n{shortest}\n" in f"\n{one}\n" for one in comments) else ""


def _earned(answer: Answer) -> int:
    return answer.mark.verdict.stages_done if answer.mark.partial else 0


def _mistake(answer: Answer) -> tuple[str, str, str]:
    mark = answer.mark
    if not mark.is_by_hand:
        return mark.verdict.summary, mark.verdict.got, mark.code
    written = mark.written
    if written is None or written.position is None or _names_picture(written):
        return mark.verdict.summary, answer.name, ""
    return mark.verdict.summary, "", f"{written.text}\n{written.digest}"


def _names_picture(written: WrittenAnswer) -> bool:
    """Return whether the learner's text has a picture. It may be a separate file, so equal texts prove nothing."""
    pairs = [(written.text, ""), *((one.cell.text, one.original or "") for one in written.added)]
    return any(text.count(start) > original.count(start) for text, original in pairs for start in ("![", "<img"))


def of_exercise(desk: Desk, assignment: str, exercise: str) -> list[Group]:
    """Return the submitted answers to an exercise, with the most frequent mistake first and the passes last."""
    found: dict[str, Group] = {}
    for learner, paper in desk.papers.get(assignment, {}).items():
        item = Item(desk, learner, assignment)
        for given in item.answers_to(exercise) if paper.files else ():
            mark = given.mark
            # Of the other versions, only those written answers are listed that need a mark or have one.
            is_rival = mark.is_by_hand and (given.can_win or mark.is_decided)
            if (given.counts or is_rival) and not mark.is_waived:
                mistake = mark.verdict.misconception
                state = Cause.UNFINISHED if mark.verdict.cause is Cause.UNFINISHED else mark.verdict.outcome
                name = mistake or state.name
                if name not in found:
                    title = mistake.replace("_", " ").capitalize() or UNDIAGNOSED[state]
                    found[name] = Group(
                        assignment, mark.exercise, name, "Written answers" if mark.is_by_hand else title
                    )
                found[name].answers.append(Answer(item, given))
    if Outcome.FAIL.name in found and any(group.is_diagnosed for group in found.values()):
        found[Outcome.FAIL.name].title = "Other failures"
    ranks = {outcome.name: rank for rank, outcome in enumerate(UNDIAGNOSED, 1)}
    return sorted(found.values(), key=lambda one: (ranks.get(one.name, 0), -len(one.answers), one.name))


def starting_step(desk: Desk, graded: Sequence[Assignment]) -> str:
    """Return the address of the first mistake that needs a mark in the latest assignment, which leads `graded`.

    A workshop is one day's work, so there it may be in the tour or in any notebook of the instructor's questions.
    """
    others = [one for one in graded if one.name != TOUR_NAME]
    are_questions = all(isinstance(exercise, Question) for one in others for exercise in one.exercises)
    is_one_day = len({one.rules.due for one in graded}) == 1
    current = graded if is_one_day and are_questions and len(others) < len(graded) else graded[:1]
    return next(filter(None, (first_step(desk, one.name) for one in current)), "")


def first_step(desk: Desk, assignment: str, after: str = "") -> str:
    """Return the address of the first mistake that needs a mark, in the exercises after `after`, or an empty string."""
    exercises = [one.id for one in desk.assignments[assignment].exercises]
    for exercise in exercises[exercises.index(after) + 1 if after else 0 :]:
        if step := _first_of(of_exercise(desk, assignment, exercise)):
            return step
    return ""


def next_step(desk: Desk, groups: Sequence[Group], group: Group, position: int, marked: Collection[str] = ()) -> str:
    """Return the address that follows a batch: the next one in its group, its exercise or its assignment."""
    return (
        next(group.steps(position + 1, without=marked), "")
        or _first_of(groups[[one.name for one in groups].index(group.name) + 1 :])
        or first_step(desk, group.assignment, after=group.exercise.id)
        or "exercises"
    )


def _first_of(groups: Sequence[Group]) -> str:
    return next((step for group in groups if group.name not in WITHOUT_MISTAKE for step in group.steps()), "")
