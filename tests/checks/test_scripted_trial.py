"""Scripted checks share one failure type and one wait loop, and decide nothing by a case's title."""

import contextlib
import threading
import types

import pytest

from labsupport import Node
from labsupport.checks.exercise import Exercise, Requirement
from labsupport.checks.run import Decided, Run, all_cases, check_classes, situation
from labsupport.checks.scripted import ScriptedTrial
from labsupport.checks.trial import Trial
from labsupport.checks.weighted import weight
from labsupport.lessons import catalogue
from labsupport.sim.scripted import BrokenInvariant, Observer

EXERCISE = Exercise(
    id="50.1",
    title="Counting",
    points=1,
    takes=("Counter",),
    checked_by="unused",
    misconceptions={"own": "", "blamed": ""},
    hints=("", "", ""),
    requirements=(Requirement(4, "count to two"),),
)
CHECKS = {
    exercise.id: check
    for lesson in catalogue.lessons()
    for exercise in lesson.exercises
    if not exercise.needs_servers
    for check in check_classes(exercise)
    if issubclass(check, Trial)
}


class Counter(Node):
    async def on_start(self, ctx):
        for count in range(1, 6):
            await ctx.sleep(0.1)
            ctx.save(count=count)


class AtMostTwo(Observer):
    def __init__(self, **fields):
        self.fields = fields

    def saved(self, server, values):
        if values["count"] > 2:
            raise BrokenInvariant(f"{server} counted to 3", kind="too far", nodes=[server], **self.fields)


def played(script, **fields):
    """Run `script` as a test case that `AtMostTwo` monitors, and return the trial."""

    class Check(ScriptedTrial):
        @situation("a case")
        def case(self):
            self.play(1, 0.0)
            self.world.observers.append(AtMostTwo(**fields))
            script(self)

    run = Run(EXERCISE, 1, threading.Event(), lend=contextlib.nullcontext)
    trial = Check({"Counter": Counter}, "a case", 1, run)
    trial.play_case()
    return trial


def test_the_failure_of_a_monitor_becomes_the_verdict():
    with pytest.raises(Decided, match="n1 counted to 3") as rejection:
        played(
            lambda trial: trial.wait(1.0), misconception={"blamed": 0, "own": 1}, requirement=4, got=3, details=["a"]
        )
    fields = rejection.value.fields
    assert (fields["misconception"], fields["requirement"], fields["got"], fields["nodes"]) == ("own", 4, "3", ("n1",))
    assert fields["evidence"][0] == "a"
    assert "count=3" in fields["evidence"][-1]


def test_a_failure_is_reported_although_its_node_crashes_in_the_same_handler():
    def script(trial):
        trial.world.crash_at_save("n1", 5, downtime_s=9.0)
        trial.wait(1.0)
        assert trial.world.violation is None

    with pytest.raises(Decided, match="n1 counted to 3"):
        played(script)


@pytest.mark.parametrize(
    ("kind", "conditions", "own", "expected"),
    [
        ("too far", {}, "", "blamed"),
        ("too far", {"node": "n1"}, "", "blamed"),
        ("too far", {"node": "n2"}, "", ""),
        ("too far", {"given": lambda: False}, "", ""),
        ("too far", {}, "own", "own"),
        ("too slow", {}, "", ""),
    ],
)
def test_a_case_blames_only_the_undiagnosed_failure_that_it_describes(kind, conditions, own, expected):
    def script(trial):
        with trial.blaming("blamed", kind, **conditions):
            trial.wait(1.0)

    with pytest.raises(Decided) as rejection:
        played(script, misconception=own)
    assert rejection.value.fields["misconception"] == expected


@pytest.mark.parametrize(("timeout_s", "is_reached", "end_s"), [(0.05, False, 0.05), (0.25, True, 0.1)])
def test_a_wait_for_a_goal_ends_at_the_goal_or_at_its_timeout(timeout_s, is_reached, end_s):
    trial = played(lambda trial: trial.reach("a save", lambda: trial.world.hosts["n1"].disk, timeout_s))
    assert trial.has_reached_goals is is_reached
    assert trial.world.now_s == pytest.approx(end_s, abs=0.005)


def test_only_random_and_weighted_cases_are_repeated():
    class Check(ScriptedTrial):
        @situation("random in its title only")
        def directed(self): ...

        @situation("any faults")
        def random_faults(self): ...

        @situation("a search")
        @weight(20)
        def search(self): ...

    assert [Check.runs_of(title, 3) for title in all_cases(Check)] == [1, 3, 60]


def reworded(check, prefix):
    """Return a subclass of `check` in which each case has a new title, as after an edit of its decorator."""
    methods = {}
    for number, name in enumerate(all_cases(check).values()):
        method = getattr(check, name)
        methods[name] = types.FunctionType(method.__code__, method.__globals__, closure=method.__closure__)
        vars(methods[name]).update(vars(method))
        situation(f"{prefix} {number}", formerly=method.first_title)(methods[name])
    return type(check.__name__, (check,), methods)


@pytest.mark.parametrize("prefix", ["random case", "case"])
@pytest.mark.parametrize("check", CHECKS.values(), ids=CHECKS)
def test_rewording_a_title_changes_neither_the_number_of_runs_nor_their_random_choices(check, prefix):
    def behavior(kind, title):
        choices = kind({"Node": Node}, title, 7).random.random()
        return kind.runs_of(title, 1), kind.runs_of(title, 3), kind.is_directed(title), choices

    changed = reworded(check, prefix)
    for number, title in enumerate(all_cases(check)):
        assert behavior(changed, f"{prefix} {number}") == behavior(check, title), title


def test_no_lesson_overrides_a_private_method_of_the_framework():
    private = {name for kind in ScriptedTrial.__mro__[:-1] for name in vars(kind) if name[0] == "_" != name[1]}
    classes = {kind for check in CHECKS.values() for kind in check.__mro__ if ".lessons." in kind.__module__}
    assert "_reject_violation" in private
    assert [(kind, name) for kind in classes for name in private & vars(kind).keys()] == []
