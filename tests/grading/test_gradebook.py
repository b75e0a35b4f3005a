"""The judge repeats failures on a busy machine, and the gradebook computes marks from the recorded verdicts."""

from __future__ import annotations

import dataclasses
import datetime

import grading_course
import pytest

from labsupport.instructor.grading.collect import Notebook, candidates
from labsupport.instructor.grading.decisions import Decisions
from labsupport.instructor.grading.execution.orders import Judgment, Reply
from labsupport.instructor.grading.gradebook import Filed, Folder, Gradebook
from labsupport.instructor.grading.intake.instructor import Changes
from labsupport.instructor.grading.intake.lms_names import LmsName, System
from labsupport.instructor.grading.intake.submissions import HandIn, Owner
from labsupport.instructor.grading.journal import Journal, verdict_key
from labsupport.instructor.grading.judging import Judge
from labsupport.instructor.grading.policy.rules import Assignment, Policy, Rules
from labsupport.instructor.grading.verdicts import Verdicts
from labsupport.node.verdict import Outcome, Verdict
from labsupport.submissions.assemble import Assembled, Pristine

RAN = ("99.1", "99.2")
LESSON = Pristine.of(grading_course.LESSON, grading_course.FOLDER).only(RAN)
ANSWERS = [Assembled(id_) for id_ in RAN]


def judge(verdicts, notebooks, pool):
    Judge(verdicts, timeout_s=300, cell_s=20).judge(notebooks, pool, progress=lambda done, of: None)


def marked(verdicts, versions, **rules):
    """Return the results of the learner who submitted these versions."""
    assignment = Assignment.of("99", [LESSON.lesson], Rules(**rules))
    gradebook = Gradebook(verdicts, Policy((assignment,)), Decisions(Changes({})), datetime.datetime.now().astimezone())
    [learner] = gradebook.results(Filed([(assignment, {versions[0].owner: Folder(versions)})])).learners
    return learner


class BusyPool:
    """A pool that reports the first `count` answers as timed out on an overloaded machine."""

    def __init__(self, count: int) -> None:
        self.count, self.ran = count, []

    def run(self, orders):
        for key, order in orders.items():
            self.ran.append(list(order.exercises))
            yield key, Reply(judgments={exercise: self._judgment(exercise) for exercise in order.exercises})

    def _judgment(self, exercise):
        late = self.count > 0
        self.count -= 1
        verdict = Verdict(exercise, Outcome.FAIL if late else Outcome.PASS, "late" if late else "right")
        return Judgment(verdict, starved=late)


@pytest.mark.parametrize(
    ("late", "outcomes", "ran"),
    [
        (0, ["pass", "pass"], [["99.1", "99.2"]]),
        (1, ["pass", "pass"], [["99.1", "99.2"], ["99.1"]]),
        (2, ["pass", "pass"], [["99.1", "99.2"], ["99.1"], ["99.2"]]),
        (9, ["unknown", "unknown"], [["99.1", "99.2"], ["99.1"], ["99.2"]]),
    ],
)
def test_an_answer_that_timed_out_on_a_busy_machine_is_judged_again_alone(late, outcomes, ran, tmp_path):
    notebook = Notebook(HandIn(Owner("ann")), "a.ipynb", "digest", "99", [], ANSWERS)
    pool = BusyPool(late)
    verdicts = Verdicts({"99": LESSON}, Journal(tmp_path), seed=7)
    judge(verdicts, [notebook], pool)
    learner = marked(verdicts, [notebook])
    assert [mark.verdict.outcome.value for mark in learner.papers[0].marks] == outcomes
    assert pool.ran == ran


@pytest.mark.parametrize(("again", "points"), [("first", 4), ("second", 2)])
def test_a_late_resubmission_does_not_lower_the_mark(again, points, tmp_path):
    on_time = HandIn(Owner("ann"), lms=LmsName(System.CANVAS, "ann"))
    sent = [("first", on_time), (again, dataclasses.replace(on_time, late=True))]
    several = [Notebook(hand_in, f"{hand_in.late}", digest, "99", [], ANSWERS) for digest, hand_in in sent]
    verdicts = Verdicts({"99": LESSON}, Journal(tmp_path), seed=7)
    judge(verdicts, several, BusyPool(0))
    if again == "second":  # The late version is also the better one.
        verdicts.journal.put(verdict_key("first", RAN[0], 7), Judgment(Verdict(RAN[0], Outcome.FAIL, "")))
    learner = marked(verdicts, several, late_percent=80)
    assert (learner.points, learner.papers[0].late) == (points, False)


def test_an_identical_late_resubmission_keeps_the_originals_position_and_on_time_status():
    sent = [("first", False), ("second", True), ("third", True), ("fourth", True), ("first", True)]
    several = [
        Notebook(HandIn(Owner("ann"), late=late), str(place), digest, "99", [], ANSWERS)
        for place, (digest, late) in enumerate(sent)
    ]
    (found,) = candidates(several, (), []).values()
    assert [(one.digest, one.hand_in.late) for one in found] == sent[:4]
