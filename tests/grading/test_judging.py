"""A failure that the machine caused never becomes a final mark."""

import itertools
from types import SimpleNamespace

import pytest

from labsupport.instructor.grading.execution.orders import Judgment, Reply
from labsupport.instructor.grading.journal import Journal
from labsupport.instructor.grading.judging import Judge
from labsupport.instructor.grading.verdicts import Verdicts
from labsupport.node.verdict import Outcome, Verdict
from labsupport.submissions.assemble import Assembled
from labsupport.submissions.attempts import Attempt, Part

REFERENCE = Assembled("12.1", parts=(Part("x-12-1", "reference"),))
LESSON = SimpleNamespace(lesson=SimpleNamespace(exercises=[SimpleNamespace(id="12.1")]), references={"12.1": REFERENCE})


def notebook(name):
    answer = Assembled("12.1", parts=(Part("x-12-1", name),))
    return SimpleNamespace(digest=name, file_digest=name, exercises=[answer])


ANN = notebook("ann")
BOB = notebook("bob")


def machine(answers, reference):
    """Return a local pool that gives these outcomes. Judging the reference solution is interrupted if it has none."""

    def run(orders):
        for key, order in orders.items():
            outcome = reference if order.exercises["12.1"].parts == REFERENCE.parts else answers
            if outcome is None:
                raise InterruptedError
            yield key, Reply(judgments={"12.1": Judgment(Verdict("12.1", outcome, "", seed=1))})

    return SimpleNamespace(run=run)


HEALTHY = machine(answers=Outcome.PASS, reference=Outcome.PASS)
FAULTY = machine(answers=Outcome.FAIL, reference=Outcome.FAIL)


def verdicts_of_a_run(folder, pool, notebooks=(ANN,), is_remote=False):
    verdicts = Verdicts({"12": LESSON}, Journal(folder), seed=1, course="version")
    Judge(verdicts, timeout_s=1, cell_s=1, is_remote=is_remote).judge(notebooks, pool, lambda done, total: None)
    return [verdicts.judged(one, one.exercises[0]).verdict for one in notebooks]


def outcomes_of_a_run(*arguments, **keywords):
    return [verdict.outcome for verdict in verdicts_of_a_run(*arguments, **keywords)]


@pytest.mark.parametrize("reference", [Outcome.FAIL, Outcome.UNKNOWN])
def test_a_failure_is_unknown_and_judged_again_unless_the_reference_passes(reference, tmp_path):
    assert outcomes_of_a_run(tmp_path, machine(Outcome.FAIL, reference)) == [Outcome.UNKNOWN]
    assert outcomes_of_a_run(tmp_path, HEALTHY) == [Outcome.PASS]


def test_a_reference_that_passed_in_an_earlier_run_confirms_only_the_failures_of_that_run(tmp_path):
    assert outcomes_of_a_run(tmp_path, machine(answers=Outcome.FAIL, reference=Outcome.PASS)) == [Outcome.FAIL]
    assert outcomes_of_a_run(tmp_path, FAULTY, [ANN, BOB]) == [Outcome.FAIL, Outcome.UNKNOWN]


def test_a_resumed_run_does_not_confirm_the_failures_of_an_interrupted_one(tmp_path):
    with pytest.raises(InterruptedError):
        outcomes_of_a_run(tmp_path, machine(answers=Outcome.FAIL, reference=None))
    assert outcomes_of_a_run(tmp_path, HEALTHY) == [Outcome.PASS]


def workers(*judgments):
    """Return a remote pool whose workers give these judgments in turn. A repeated request gets its first reply."""
    turns = itertools.cycle(judgments)
    replies = {}

    def run(orders):
        for key, order in orders.items():
            assert order.references["12.1"].parts == REFERENCE.parts
            if key not in replies:
                replies[key] = Reply(judgments={"12.1": next(turns)})
            yield key, replies[key]

    return SimpleNamespace(run=run)


SUSPECT = Judgment(Verdict("12.1", Outcome.FAIL, ""), reference=Outcome.FAIL, worker="lab2-77")
CONFIRMED = Judgment(Verdict("12.1", Outcome.FAIL, ""), reference=Outcome.PASS, worker="lab1-55")
PASSED = Judgment(Verdict("12.1", Outcome.PASS, ""))


@pytest.mark.parametrize("last", [PASSED, CONFIRMED], ids=["passed", "confirmed"])
def test_an_answer_that_a_faulty_worker_failed_is_sent_again(last, tmp_path):
    assert outcomes_of_a_run(tmp_path, workers(SUSPECT, SUSPECT, last), is_remote=True) == [last.verdict.outcome]


def test_an_answer_that_only_faulty_workers_judged_is_unknown_and_names_the_worker(tmp_path):
    [verdict] = verdicts_of_a_run(tmp_path, workers(SUSPECT), is_remote=True)
    assert verdict.outcome is Outcome.UNKNOWN
    assert "on worker lab2-77" in verdict.summary
    assert outcomes_of_a_run(tmp_path, workers(PASSED), is_remote=True) == [Outcome.PASS]


UNKNOWN = Judgment(Verdict("12.1", Outcome.UNKNOWN, "the server did not start"))
DOUBTED = Judgment(CONFIRMED.verdict, review="a newer Python", reference=Outcome.PASS)


@pytest.mark.parametrize(("first", "later"), [(UNKNOWN, PASSED), (DOUBTED, PASSED), (CONFIRMED, CONFIRMED)])
def test_only_a_result_that_the_environment_may_have_caused_is_judged_again(first, later, tmp_path):
    assert outcomes_of_a_run(tmp_path, workers(first), is_remote=True) == [first.verdict.outcome]
    assert outcomes_of_a_run(tmp_path, HEALTHY) == [later.verdict.outcome]


@pytest.mark.parametrize("order", list(itertools.permutations(range(3))))
def test_the_attempt_with_most_passed_cases_counts_and_no_doubt_is_lost(order, tmp_path):
    best = Verdict("12.1", Outcome.FAIL, "", situations=(("first", "passed"), ("second", "failed")))
    judgments = [CONFIRMED, DOUBTED, Judgment(best, reference=Outcome.PASS)]
    parts = [(Part("x-12-1", str(index)),) for index in order]
    answer = Assembled("12.1", parts[0], alternatives=tuple(Attempt(other, {}, "") for other in parts[1:]))
    submitted = [SimpleNamespace(digest="ann", file_digest="ann", exercises=[answer])]

    def run(orders):
        for key, request in orders.items():
            yield key, Reply(judgments={"12.1": judgments[int(request.exercises["12.1"].parts[0].source)]})

    assert verdicts_of_a_run(tmp_path, SimpleNamespace(run=run), submitted, is_remote=True) == [best]
    assert outcomes_of_a_run(tmp_path, HEALTHY, submitted) == [Outcome.PASS]
