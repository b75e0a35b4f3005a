"""A failed simulated check can be rewound, and shows the state that the learner's nodes really had."""

import pytest

from labsupport import Crash, Faults, Node, Partition, Skew, World, message
from labsupport.checks.answer import Answer
from labsupport.checks.run import run_check
from labsupport.lessons import catalogue
from labsupport.notebook import debugger
from labsupport.view import recorded_run
from labsupport.view.rewind import RewindView
from tests.judging import answer_files, misconception

SIMULATED = [
    exercise
    for lesson in catalogue.lessons()
    for exercise in lesson.exercises
    if not exercise.needs_servers and exercise.replay
]


@message
class Beat:
    count: int


class Beating(Node):
    def on_start(self, ctx):
        self.count = 0
        ctx.set_timer("beat", 1.0)

    def on_timer(self, name, ctx):
        self.count += 1
        self.clock = round(ctx.now(), 3)
        ctx.send(ctx.peers[0], Beat(self.count))
        ctx.set_timer("beat", 1.0)

    def on_beat(self, message, sender, ctx):
        self.received = message.count


def recording(*plan, until_s=3.5):
    def simulate():
        World(Beating, nodes=2).run(until_s=1.0)  # A check may run other simulations first.
        world = World(Beating, nodes=2, faults=Faults(plan=plan))
        world.run(until_s=10.0)
        return world

    return recorded_run.record(simulate, until_s, [Beating])


def place_of(run, words):
    return next(place for place, step in enumerate(run.steps) if words in step.events[0])


def test_each_step_has_the_state_and_the_messages_of_that_moment():
    run = recording()
    sent = place_of(run, "n1 timer")
    assert (run.states(sent - 1)["n1"]["count"], run.states(sent)["n1"]["count"]) == ("0", "1")
    assert [one.words for one in run.scene(sent).messages] == ["beat(count=1) from n1 to n2"]
    delivered = place_of(run, "n2 receives")
    assert "received" not in run.states(delivered - 1)["n2"]
    assert run.states(delivered)["n2"]["received"] == "1"
    assert all(one.dest != "n2" for one in run.scene(delivered).messages)
    assert run.states(len(run.steps) - 1)["n1"]["count"] == "3"


def test_a_recording_shows_crashes_partitions_and_skewed_clocks():
    run = recording(Skew("n1", offset_s=100.0), Partition([["n1"]], 1.5, 1.0), Crash("n2", at_s=3.2))
    assert run.states(place_of(run, "n1 timer"))["n1"]["clock"] == "101.0"
    assert ("n1", "n2") in run.scene(place_of(run, "partition:")).cuts
    assert not run.scene(place_of(run, "heals")).cuts
    crash = place_of(run, "n2 crashes")
    assert run.scene(crash).roles["n2"] == "down"
    assert "count" in run.states(crash - 1)["n2"]
    assert "count" not in run.states(crash)["n2"]


def test_a_long_run_keeps_the_steps_before_the_failure(monkeypatch):
    whole = recording()
    monkeypatch.setattr(recorded_run, "MAX_STEPS", 3)
    end = recording()
    assert end.left_out == len(whole.steps) - 3
    for place in range(3):
        assert end.states(place) == whole.states(end.left_out + place)
        assert end.scene(place).messages == whole.scene(end.left_out + place).messages


def test_the_view_opens_at_the_failure_and_can_be_rewound():
    run = recording()
    view = RewindView(run)
    assert view.status.startswith(f"Step {len(run.steps)} of {len(run.steps)}, at 3.")
    view.act("go:0", None)
    assert view.status.endswith("n1 starts.")
    view.act("node:n1", None)
    assert f'data-do="go:{place_of(run, "n1 timer")}">Next change' in view.controls()
    view.act("go", str(place_of(run, "n1 timer")))
    assert "<mark>1</mark> <small>was 0</small>" in view.controls()
    view.act("play", None)
    for _ in run.steps:
        view.act(f"tick:{view.place}", None)
    assert view.place == view.last
    assert "data-auto" not in view.controls()


@pytest.mark.long
@pytest.mark.parametrize("exercise", SIMULATED, ids=lambda exercise: exercise.id)
def test_a_failure_of_each_simulated_exercise_can_be_rewound(exercise):
    path = next(path for path in answer_files(exercise.id) if misconception(path))
    answer = Answer.from_file(exercise.takes, path)
    verdict = run_check(exercise, answer, seed=2, interactive=True)
    run = debugger.record_failure(exercise, verdict, answer)
    assert run is not None, answer.children[-1].failure
    assert run.steps[-1].at_s <= verdict.trace["events"][-1][0]
    if not run.left_out:
        assert [role for role in run.scene(0).roles.values() if role != "down"][1:] == []
    assert "lab-states" in RewindView(run).controls()
