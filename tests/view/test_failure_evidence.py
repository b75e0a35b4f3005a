"""A verdict names the events that show its failure, and a recording says when it has none to open at."""

import ast
import dataclasses
import inspect
import json
from pathlib import Path

import pytest

from labsupport import Crash, Node, Outcome, Verdict
from labsupport.checks.run import situation
from labsupport.checks.trial import Trial
from labsupport.instructor.grading.execution.orders import Judgment
from labsupport.lessons import catalogue
from labsupport.node.verdict import Cause
from labsupport.sim.evidence import Deadline, Last
from labsupport.sim.stepping import Repeatable
from labsupport.submissions import records
from labsupport.view.run import recorder
from labsupport.view.run.recording import Recording
from tests.view.openings import Opening, classify


class Idle(Node):
    pass


class Rejecting(Trial):
    @situation("named")
    def named(self):
        world = self.play(2, 1.0)
        start = next(event for event in world.trace if event.node == "n1")
        self.must(False, misconception="", sentence="wrong", about=start)

    @situation("late")
    def late(self):
        self.play(2, 1.0, Crash("n2", at_s=0.2, restart_after_s=0.6))
        self.must(False, misconception="", sentence="n1 sent no reply", about=["n1", Deadline(0.5)])

    @situation("absent")
    def absent(self):
        self.play(2, 1.0)
        self.must(False, misconception="", sentence="wrong", about=["n1", Last("save")])

    @situation("unnamed")
    def unnamed(self):
        self.play(2, 1.0)
        self.must(False, misconception="", sentence="wrong")


@pytest.mark.parametrize(
    ("case", "is_fallback", "node"), [("named", False, "n1"), ("unnamed", True, "n2"), ("absent", True, "n2")]
)
def test_a_recording_says_whether_the_check_named_its_opening(case, is_fallback, node):
    simulation = Repeatable(lambda: Rejecting.replay({"Idle": Idle}, case, 0))
    run = Recording.unpack(recorder.record(simulation).pack())
    assert (run.is_fallback, run.steps[run.opening].node) == (is_fallback, node)


def recording_of(case):
    return recorder.record(Repeatable(lambda: Rejecting.replay({"Idle": Idle}, case, 0)))


def test_a_missed_deadline_is_a_step_of_its_own():
    run = recording_of("late")
    assert [(step.at_s, step.kind) for step in run.steps[run.opening - 1 :]] == [(0.2, "crash"), (0.5, "violation")]
    assert (run.nodes, run.later, classify(run)) == (["n1"], 1, Opening.DEADLINE)


@pytest.mark.parametrize(
    ("case", "sentence", "opening"),
    [
        ("named", "n1 started", Opening.EVENT),
        ("named", "n2 started", Opening.UNRELATED),
        ("named", "n1 was read at 12 s", Opening.UNRELATED),
        ("late", "n1 voted twice", Opening.UNRELATED),
        ("unnamed", "n2 started", Opening.UNMARKED),
    ],
)
def test_the_benchmark_rejects_a_step_that_does_not_fit_the_sentence(case, sentence, opening):
    assert classify(dataclasses.replace(recording_of(case), sentence=sentence)) is opening


def test_every_rejection_in_a_simulated_check_says_what_it_is_about():
    checks = [one._checker for lesson in catalogue.lessons() for one in lesson.exercises if not one.needs_servers]
    classes = {kind for check in checks for kind in getattr(check, "__mro__", ()) if issubclass(kind, Trial)}
    calls = [
        (file, call)
        for file in set(map(inspect.getfile, classes))
        for function in ast.walk(ast.parse(Path(file).read_text("utf-8")))
        if isinstance(function, ast.FunctionDef)
        for call in ast.walk(function)
        if isinstance(call, ast.Call) and getattr(call.func, "attr", "") in ("must", "reject_if", "expect")
    ]
    assert len(calls) > 100
    assert not [f"{file}:{call.lineno}" for file, call in calls if all(one.arg != "about" for one in call.keywords)]


def test_a_stored_verdict_opens_with_and_without_the_fields():
    fields = {"requirement": "agreement", "nodes": ("n1",), "events": (4,), "log_index": 2, "deadline_s": 1.5}
    fields["cause"] = Cause.KILLED
    judgment = Judgment(Verdict("00.1", Outcome.FAIL, "wrong", **fields))
    assert records.loads(Judgment, records.dumps(judgment)) == judgment
    stored = json.loads(records.dumps(judgment))
    for name in fields:
        del stored["verdict"][name]
    assert records.loads(Judgment, json.dumps(stored)).verdict == Verdict("00.1", Outcome.FAIL, "wrong")
