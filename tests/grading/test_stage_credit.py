"""Partial credit follows the stages, and a stored mark changes only through a regrade and the instructor's consent."""

import dataclasses
import json

import pytest

from labsupport.checks.staircase import WEIGHTS
from labsupport.instructor.grading.execution.orders import Judgment
from labsupport.instructor.grading.results import Mark
from labsupport.instructor.grading.review import groups, items
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome, StageResult, Verdict
from tests.grading import downloads, test_formats
from tests.grading.downloads import RIGHT, UNTOUCHED
from tests.grading.review.serving import Review
from tests.grading.test_term import ANN
from tests.support import climbing

CASES = (("a", "passed"), ("b", "passed"), ("c", "passed"), ("d", "failed"))
SHARES = {"Work": 0.2, "Survive": 0.6, "Harden": 0.2}


def failure(exercise, done):
    stages = tuple(StageResult(title, index < done, SHARES[title]) for index, title in enumerate(SHARES))
    return Verdict(exercise, Outcome.FAIL, "a ping was lost", situations=CASES, stages=stages)


@pytest.fixture
def judged_as(monkeypatch):
    monkeypatch.setattr("labsupport.submissions.assemble.Pristine.references", property(lambda _: {}))
    return lambda judgment: monkeypatch.setattr(downloads, "_judgment", lambda exercise, _: judgment(exercise))


def test_the_stages_earn_points_only_with_partial_and_the_feedback_shows_them(grade, judged_as):
    judged_as(lambda exercise: Judgment(failure(exercise, 2)))
    assert grade({ANN: RIGHT}).points == {"ann": 0}
    done = grade({}, "--partial")
    assert done.points == {"ann": 4}
    assert any("✗ 3. Harden" in path.read_text("utf-8") for path in done.out.rglob("*.html"))
    [feedback] = (done.out / "learners").glob("*.html")
    assert "Points available per stage: Work 0.6 · Survive 1.8 · Harden 0.6" in feedback.read_text("utf-8")


def test_the_points_of_the_stages_add_up_to_the_mark_despite_rounding(grade, judged_as):
    stages = tuple(StageResult(title, title != "C", 1 / 3) for title in "ABC")
    judged_as(lambda exercise: Judgment(dataclasses.replace(failure(exercise, 2), stages=stages)))
    [feedback] = (grade({ANN: RIGHT}, "--partial").out / "learners").glob("*.html")
    page = feedback.read_text("utf-8")
    assert "1.33 of 2 points" in page and "A 0.67 · B 0.66 · C 0.67" in page


def test_a_verdict_without_stages_keeps_its_credit_until_a_regrade_is_accepted(grade, judged_as, monkeypatch):
    judged_as(lambda exercise: Judgment(dataclasses.replace(failure(exercise, 1), stages=())))
    journal = grade({ANN: RIGHT}, "--partial").out / "journal.jsonl"
    assert ', "stages": []' in journal.read_text()
    journal.write_text(journal.read_text().replace(', "stages": []', ""))
    monkeypatch.setattr(downloads, "COURSE", "updated")
    judged_as(lambda exercise: Judgment(failure(exercise, 1)))
    listed = "Student,ID,SIS Login ID,00 Start here (7)\nPoints Possible,,,5\nann,1,ann,{}\n"
    assert grade(listed=listed.format("")).canvas() == {"1": "3.75"}
    assert grade({}, "--regrade", listed=listed.format("3.75")).results.unchosen
    accepting = "accept_changes = true\npartial = true\n[assignments.00]"
    assert grade(policy=accepting, listed=listed.format("3.75")).canvas() == {"1": "1.00"}


def test_a_stage_that_only_the_class_seed_fails_is_decided_like_a_whole_answer(grade, judged_as):
    judged_as(lambda exercise: Judgment(failure(exercise, 1), further=failure(exercise, 2)))
    assert grade({ANN: RIGHT}).points == {"ann": 0}
    assert "passes stage 2 with the default seed" in grade({}, "--partial").printed
    policy = "partial = true\nseed_failures = '{}'\n[assignments.00]"
    assert grade(policy=policy.format("fail")).points == {"ann": 1}
    assert grade(policy=policy.format("pass")).points == {"ann": 4}


@pytest.mark.parametrize(("edit", "outcome"), [("print(1)", Outcome.NOT_STARTED), ("    count = 0", Outcome.FAIL)])
def test_an_edited_starter_earns_nothing_and_is_begun_if_its_class_has_changed(grade, judged_as, edit, outcome):
    judged_as(lambda exercise: Judgment(Verdict(exercise, Outcome.NOT_STARTED, "this part is not implemented yet")))
    notebook = json.loads(UNTOUCHED)
    next(cell for cell in notebook["cells"] if cell["id"] == "x-00-1")["source"].append(f"\n{edit}")
    done = grade({ANN: json.dumps(notebook).encode()}, "--partial")
    assert done.points == {"ann": 0}
    assert done.results.learners[0].papers[0].marks[0].verdict.outcome is outcome


def test_the_review_marks_one_mistake_together_only_within_a_stage():
    exercise = catalogue.find("00.2")
    verdicts = [dataclasses.replace(failure("00.2", done), misconception="lost") for done in (2, 1, 2)]
    for partial, sizes in ((True, [1, 2]), (False, [3])):
        marks = [Mark(exercise, verdict, partial=partial) for verdict in verdicts]
        answers = [groups.Answer(None, items.Answer(mark, (), "00.2", "", True, False)) for mark in marks]
        assert list(map(len, groups.Group("00", exercise, "lost", "", answers).batches)) == sizes


@pytest.mark.parametrize("kind", ["basics", "hardening"])
def test_new_weights_change_no_stored_mark_until_a_regrade(tmp_path, judged_as, monkeypatch, kind):
    def exported(*flags):
        done = downloads.run(tmp_path, {}, *flags, place=None, modules=test_formats.MODULES)
        paper = done.results.learners[1].papers[1]
        return f"{paper.exported_points:.2f}", paper

    test_formats.old_term(6, tmp_path)  # Release 1.4.0 gave Ben two stages of 12.1.
    monkeypatch.setitem(WEIGHTS, kind, 500)
    mark, paper = exported()
    assert mark == "1.90" and paper.is_final

    stored = paper.marks[0].verdict
    stages = catalogue.find("12.1")._staircase.results((), Outcome.FAIL)
    verdict = dataclasses.replace(stored, stages=tuple(one._replace(is_done=one in stages[:2]) for one in stages))
    judged_as(lambda exercise: Judgment(verdict if exercise == "12.1" else Verdict(exercise, Outcome.PASS, "")))
    assert exported()[0] == "1.90"
    new = f"{paper.marks[0].exercise.points * verdict.credit:.2f}"
    assert new != "1.90"
    for flags in (["--regrade"], []):
        assert exported(*flags)[0] == new


@pytest.mark.parametrize(("step", "done", "is_shown"), [(-1, 1, True), (1, 1, False), (-1, 2, False)])
def test_the_review_points_out_a_complete_answer_that_stops_early(grade, judged_as, step, done, is_shown):
    judged_as(lambda exercise: Judgment(failure(exercise, done)))
    notebook = json.loads(UNTOUCHED)
    cell = next(cell for cell in notebook["cells"] if cell["id"] == "x-00-2")
    cell["source"] = climbing.steps(catalogue.find("00.2"))[step]
    graded = grade({ANN: json.dumps(notebook).encode()}, "--partial")
    assert graded.status == 0 and graded.points["ann"] > 0
    review = Review(graded.out)
    for page in ("queue", "exercises", "exercise", "mark"):
        assert ("looks complete" in review.page(page, learner="ann", assignment="00", exercise="00.2")) == is_shown
    assert ("ann (00.2)" in graded.printed, "ann (00.2)" in review.page("export")) == (is_shown, is_shown)
    review.decide("ann", {"mark-00.2 v1": "2"})
    assert "ann (00.2)" not in review.page("export")
    assert "looks complete" not in review.page("queue")
