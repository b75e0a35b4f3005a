"""Partial credit follows the stages, and a stored mark changes only through a regrade and the instructor's consent."""

import dataclasses
import json

import pytest

from labsupport.grading.execution.orders import Judgment
from labsupport.grading.results import Mark
from labsupport.grading.review import groups
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome, StageResult, Verdict
from tests.grading import downloads
from tests.grading.downloads import RIGHT, UNTOUCHED
from tests.grading.test_term import ANN

CASES = (("a", "passed"), ("b", "passed"), ("c", "passed"), ("d", "failed"))
SHARES = {"Work": 0.2, "Survive": 0.6, "Harden": 0.2}


def failure(exercise, done):
    stages = tuple(StageResult(title, index < done, SHARES[title]) for index, title in enumerate(SHARES))
    return Verdict(exercise, Outcome.FAIL, "a ping was lost", situations=CASES, stages=stages)


@pytest.fixture
def judged_as(monkeypatch):
    monkeypatch.setattr("labsupport.grading.assembly.assemble.Pristine.references", property(lambda _: {}))
    return lambda judgment: monkeypatch.setattr(downloads, "_judgment", lambda exercise, _: judgment(exercise))


def test_the_stages_earn_points_only_with_partial_and_the_feedback_shows_them(grade, judged_as):
    judged_as(lambda exercise: Judgment(failure(exercise, 2)))
    assert grade({ANN: RIGHT}).points == {"ann": 0}
    done = grade({}, "--partial")
    assert done.points == {"ann": 4}
    assert any("✗ 3. Harden" in path.read_text("utf-8") for path in done.out.rglob("*.html"))


def test_a_verdict_without_stages_keeps_its_credit_until_a_regrade_is_accepted(grade, judged_as, monkeypatch):
    judged_as(lambda exercise: Judgment(dataclasses.replace(failure(exercise, 1), stages=())))
    journal = grade({ANN: RIGHT}, "--partial").out / "journal.jsonl"
    assert ', "stages": []' in journal.read_text()
    journal.write_text(journal.read_text().replace(', "stages": []', ""))
    monkeypatch.setattr(downloads, "COURSE", "updated")
    judged_as(lambda exercise: Judgment(failure(exercise, 1)))
    assert grade().canvas() == {"1": "3.75"}
    [learner] = grade({}, "--regrade").results.learners
    assert learner.papers[0].held
    assert grade(policy="accept_changes = true\npartial = true\n[assignments.00]").canvas() == {"1": "1.00"}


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
        answers = [groups.Answer(None, Mark(exercise, verdict, partial=partial)) for verdict in verdicts]
        assert list(map(len, groups.Group("00", exercise, "lost", "", answers).batches)) == sizes
