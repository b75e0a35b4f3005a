"""A verdict carries its broken requirement and the cause of an early end as fields."""

from types import SimpleNamespace

import pytest

from labsupport.checks.answer import Answer
from labsupport.checks.exercise import Exercise, Requirement
from labsupport.checks.run import production_case, run_check, situation
from labsupport.instructor.grading.execution.causes import reason_for_review, with_memory_limit
from labsupport.lessons import catalogue
from labsupport.node.verdict import Cause, Outcome, Verdict
from labsupport.observe.child.failures import Failure
from labsupport.view.cards import VerdictCard


class Rejecting:
    needs_servers = False

    @classmethod
    def check(cls, answer, run):
        for title in run.each(run.only):
            getattr(cls(), title)(run)

    @situation("diagnosed")
    def diagnosed(self, run):
        run.reject("forgets", "wrong")

    @situation("undiagnosed")
    def undiagnosed(self, run):
        run.reject("", "wrong")

    @situation("explicit")
    def explicit(self, run):
        run.reject("forgets", "wrong", requirement="Log Matching")

    @situation("of_the_case", requirement=3)
    def of_the_case(self, run):
        run.reject("", "wrong")

    @situation("of_the_assertion", requirement=3)
    def of_the_assertion(self, run):
        run.reject("", "wrong", requirement=2)

    @situation("of_a_shared_assertion", requirement=2)
    def of_a_shared_assertion(self, run):
        run.reject("", "wrong", requirement="liveness")

    @situation("of_the_diagnosis", requirement=3)
    def of_the_diagnosis(self, run):
        run.reject("forgets", "wrong", requirement=3)

    @situation("exception", requirement=3)
    def exception(self, run):
        run.reject("", "your code raised KeyError", requirement=None)

    @situation("unlisted")
    def unlisted(self, run):
        run.reject("", "wrong", requirement=9)

    @production_case("production")
    def production(self, run):
        run.reject("forgets", "wrong", requirement=3)

    @situation("buggy")
    def buggy(self, run):
        raise ValueError


def verdict_of(case):
    requirements = [Requirement(2, "remember", ["forgets"]), Requirement(3, "respond", known_as=["liveness"])]
    exercise = Exercise("50.1", "", 1, (), f"{__name__}:Rejecting", {"forgets": ""}, (), requirements=requirements)
    return run_check(exercise, Answer((), "source", b""), seed=1, only=[case])


@pytest.mark.parametrize(
    ("case", "requirement"),
    [
        ("diagnosed", "remember (item 2)"),
        ("undiagnosed", ""),
        ("explicit", "Log Matching"),
        ("production", ""),
        ("of_the_case", "respond (item 3)"),
        ("of_the_assertion", "remember (item 2)"),
        ("of_a_shared_assertion", "respond (item 3)"),
        ("of_the_diagnosis", "remember (item 2)"),
        ("exception", "respond (item 3)"),
    ],
)
def test_a_failure_cites_only_a_requirement_that_it_is_known_to_break(case, requirement):
    verdict = verdict_of(case)
    assert (verdict.outcome, verdict.requirement) == (Outcome.FAIL, requirement)


def test_the_card_puts_the_requirements_number_first():
    assert "requirement 2: Remember." in VerdictCard(verdict_of("diagnosed")).text()


def test_a_misconception_breaks_one_requirement_of_its_own_exercise():
    for lesson in catalogue.lessons():
        for exercise in lesson.exercises:
            broken = {(name, one.number) for one in exercise.requirements for name in one.broken_by}
            names = [name for name, _ in broken]
            assert names and sorted(names) == sorted(exercise.misconceptions.keys() & names), exercise.id


def test_an_exception_in_the_check_is_a_cause():
    assert verdict_of("buggy").cause is verdict_of("unlisted").cause is Cause.CHECK_RAISED


@pytest.mark.parametrize(("cause", "reason"), [(Cause.CELLS_TOO_SLOW, "time limit"), (Cause.KILLED, "killed")])
def test_a_review_depends_on_the_cause_and_not_on_the_wording(cause, reason):
    code = SimpleNamespace(parts=(), files={}, python="")
    verdict = Verdict("00.1", Outcome.FAIL, "reworded", cause=cause)
    assert reason in reason_for_review(verdict, code)
    assert not reason_for_review(with_memory_limit(verdict, was_killed=True), code)
    assert not reason_for_review(Verdict("00.1", Outcome.FAIL, "the reply was 'exited on signal 9 '"), code)


@pytest.mark.parametrize(
    ("kind", "message", "reason"),
    [
        ("ModuleNotFoundError", "No module named 'numpy'", "module or file"),
        ("OSError", "[Errno 38] Function not implemented", "system call"),
        ("PermissionError", "[Errno 13] Permission denied: 'data'", "system call"),
        ("PermissionError", "show your token", ""),
        ("CannotCopy", "reworded", "cannot copy"),
        ("PythonException", "Traceback:\nImportError: numpy", "module or file"),
        ("ValueError", "ImportError: Permission denied, MemoryError: cannot be sent to another process", ""),
    ],
)
def test_a_review_depends_on_the_exception_and_not_on_quoted_output(kind, message, reason):
    code = SimpleNamespace(parts=(), files={}, python="")
    verdict = Verdict("00.1", Outcome.FAIL, f"the reply was {kind}: {message}", got=f"{kind}: {message}")
    assert not reason_for_review(with_memory_limit(verdict, was_killed=False), code)
    raised = [Failure(kind, message)]
    found = reason_for_review(with_memory_limit(verdict, False, raised), code, raised=raised)
    assert reason in found and bool(found) == bool(reason)
