"""An answer that passes the learner's own check loses no points without the instructor's decision."""

import dataclasses
import json

import pytest

from labsupport.errors import LearnerError
from labsupport.instructor.grading import gradescope, judging
from labsupport.instructor.grading.execution import worker
from labsupport.instructor.grading.execution.orders import Code, Judgment, Order, Settings
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome, Verdict
from labsupport.submissions.attempts import Part
from tests.grading import classes, downloads
from tests.grading.downloads import PARTLY, SUMMARY, notebook
from tests.grading.test_term import ANN, BOB

RARE_BUG = notebook(first_answer="RARE_BUG")


def test_one_setting_decides_the_marks_without_judging_again(grade, monkeypatch):
    done = grade({ANN: RARE_BUG, BOB: PARTLY})
    assert done.points == {"bob": 3} and f"fails with the class's seed ({SUMMARY})" in done.printed
    monkeypatch.delattr(downloads, "_judgment")
    policy = "seed_failures = '{}'\n[assignments.00]"
    assert grade(policy=policy.format("fail")).points == {"ann": 3, "bob": 3}
    assert grade(policy=policy.format("pass")).points == {"ann": 5, "bob": 3}
    assert "-> 3 of 5: term.toml: seed_failures changed" in grade(policy=policy.format("fail")).printed
    assert grade(policy=policy.format("review"), lines="ann,00.1,,,,,,,2").points == {"ann": 5, "bob": 3}
    with pytest.raises(LearnerError, match='"review" or "pass" or "fail"'):
        grade(policy=policy.format("yes"))


def test_a_verdict_of_an_earlier_release_stays_final(grade):
    journal = grade({ANN: RARE_BUG}).out / "journal.jsonl"
    journal.write_text(journal.read_text().replace(', "passes_default_seed": true', ""))
    assert grade().points == {"ann": 3}


def test_another_failed_attempt_does_not_hide_the_pass():
    rare = Judgment(Verdict("00.1", Outcome.FAIL, ""), passes_default_seed=True)
    further = Judgment(Verdict("00.1", Outcome.FAIL, "", situations=(("a", "passed"), ("b", "failed"))))
    expected = dataclasses.replace(further, passes_default_seed=True)
    assert judging._better(rare, further) == judging._better(further, rare) == expected


def test_an_unfinished_branch_that_only_the_class_seed_reaches_goes_to_review(grade, monkeypatch):
    def unfinished(exercise, *_):
        return Judgment(Verdict(exercise, Outcome.NOT_STARTED, SUMMARY), passes_default_seed=True)

    monkeypatch.setattr(downloads, "_judgment", unfinished)
    [learner] = grade({ANN: RARE_BUG}).results.learners
    assert not learner.papers[0].is_final and "fails with the class's seed" in learner.open[0]


def test_gradescope_awards_the_points_and_keeps_the_seed_secret(tmp_path, monkeypatch):
    monkeypatch.setattr(gradescope.grade, "Pool", downloads.InProcessPool)
    monkeypatch.setattr(gradescope.grade, "load_lessons", downloads._load_lessons)
    monkeypatch.setattr(gradescope.grade.sandbox, "weaknesses", list)
    monkeypatch.setattr(downloads.reader, "PRISTINE", downloads._lessons(downloads.MODULES))
    path = tmp_path / "00_start_here.ipynb"
    path.write_bytes(RARE_BUG)
    shown = gradescope.graded(path, catalogue.lesson("00"), seed=987654)
    assert (shown["score"], shown["output"]) == (5, "")
    assert SUMMARY in shown["tests"][0]["output"] and "987654" not in json.dumps(shown)


@pytest.mark.parametrize(
    ("line", "timeout_s"),
    [
        ("__import__('time').sleep(600)", 3),
        ("raise MemoryError", 300),
        ("raise OSError(24, __import__('os').strerror(24))", 300),
    ],
)
def test_an_answer_beyond_a_limit_that_only_the_grader_has_goes_to_review(monkeypatch, line, timeout_s):
    monkeypatch.setattr(worker, "is_scarce", lambda *_: False)
    monkeypatch.setattr("grading_course.PATIENCE_S", 600)
    cell = classes.RIGHT["99.1"].replace("self.time += 1", line)
    order = Order(exercises={"99.1": Code((Part("x-99-1", cell),))}, seed=7, timeout_s=timeout_s)
    with worker.Grader(Settings(("grading_course",), isolated=False)) as grader:
        judgment = grader.execute(order).judgments["99.1"]
    assert judgment.is_provisional
    assert "only the grader has" in judgment.review or judgment.verdict.outcome is Outcome.UNKNOWN


def test_only_a_failure_that_may_depend_on_the_seed_is_checked_twice(monkeypatch):
    seeds = []
    run_check = worker.run_check

    def record(*arguments, seed, **options):
        seeds.append(seed)
        return run_check(*arguments, seed=seed, **options)

    monkeypatch.setattr(worker, "run_check", record)
    monkeypatch.setattr(worker, "is_scarce", lambda *_: False)
    right = classes.RIGHT["99.1"]
    with worker.Grader(Settings(("grading_course",), isolated=False)) as grader:

        def judged(cell, seed=7):
            seeds.clear()
            order = Order(exercises={"99.1": Code((Part("x-99-1", cell),))}, seed=seed)
            judgment = grader.execute(order).judgments["99.1"]
            assert judgment.verdict.replay.endswith(f"seed={seed})")
            return judgment.verdict.outcome.value, judgment.passes_default_seed, seeds

        assert judged(right) == ("pass", False, [7])
        assert judged(right.replace("time) + 1", "time) + (time != 51)")) == ("fail", True, [7, 1])
        assert judged(right.replace("max", "min")) == ("fail", False, [7, 1])
        assert judged(right.replace("max", "min"), seed=1) == ("fail", False, [1])
        assert judged("1 / 0") == ("fail", False, [7])
        rare = right.replace("time) + 1", "time) + (time != 51 or exec('raise ERROR'))")
        assert judged(rare.replace("ERROR", "MemoryError")) == ("fail", True, [7, 1])
        assert judged(rare.replace("ERROR", "NotImplementedError")) == (Outcome.NOT_STARTED.value, True, [7, 1])
        monkeypatch.setattr("grading_course.PATIENCE_S", 0.2)
        outcome, _, used = judged(right.replace("self.time += 1", "__import__('time').sleep(600)"))
        assert 1 in used or outcome == "unknown"
