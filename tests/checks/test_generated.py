"""A check on real servers generates its inputs and its fault points, and ticks only the cases that happened."""

import threading

import pytest
import redis

from labsupport.checks import lanes
from labsupport.checks.answer import Answer
from labsupport.checks.exercise import Exercise, Requirement
from labsupport.checks.inputs import Inputs
from labsupport.checks.run import Run, run_check, situation
from labsupport.checks.stage import Stage, starts_lane
from labsupport.node.verdict import Outcome
from labsupport.services import Redis


def call_move(given, tell, url):
    given.move(url)
    tell("returned")


class Moves(Stage):
    def begin(self):
        server = self.keep_open(self.run.lend(Redis))
        self.url = server.account()
        self.store = self.keep_open(redis.Redis.from_url(server.url))

    def start(self):
        self.store.mset({"from": 1, "to": 0})
        return self.launch("mover", call_move, url=self.wire.relay(self.url, "mover"))

    @situation("never arises")
    def never_arises(self):
        self.reached("one goal", True)
        self.reached("another goal", False)

    @starts_lane()
    @situation("arises at the second attempt")
    def second_attempt(self):
        for holds in (False, True, False):
            self.reached("the goal", holds)

    @situation("crash", requirement=1)
    def crash(self):
        def is_about_a_balance(event):
            return event.sent and event.concerns(["from", "to"])

        for mover, held in self.each_message(self.start, lambda child: child.returned, is_about_a_balance):
            self.kill(mover, held, why="it crashes")
            total = sum(map(int, self.store.mget("from", "to")))
            self.must(total == 1, misconception="", sentence=f"the total is {total}")


EXERCISE = Exercise(
    "50.1", "", 1, ("move",), f"{__name__}:Moves", {}, (), requirements=[Requirement(1, "move atomically")]
)


def verdict_on(tmp_path, body, **options):
    source = f"import redis\ndef move(url):\n    r = redis.Redis.from_url(url)\n    {body}\n"
    (tmp_path / "answer.py").write_text(source)
    return run_check(EXERCISE, Answer.from_file(["move"], tmp_path / "answer.py"), seed=1, **options)


@pytest.mark.parametrize("interactive", [False, True])
def test_a_crash_at_each_message_finds_a_gap_and_the_verdict_tells_where(tmp_path, monkeypatch, interactive):
    monkeypatch.setattr(lanes, "SPARE_MEMORY_MB", 0)
    verdict = verdict_on(tmp_path, "r.get('to'); r.decr('from'); r.incr('to')", interactive=interactive)
    assert [state for _, state in verdict.situations] == ["not applicable", "passed", "failed"]
    assert verdict.cleared_share == 2 / 3
    assert verdict.requirement == "move atomically (item 1)"
    assert "fault point: message 3 of those that this case holds back" in verdict.evidence[-1]


@pytest.mark.parametrize(("body", "state"), [("r.mset({'from': 0, 'to': 1})", "passed"), ("pass", "not applicable")])
def test_a_case_that_held_no_message_gets_no_tick(tmp_path, body, state):
    verdict = verdict_on(tmp_path, body, only=["crash"])
    assert (verdict.outcome, verdict.situations) == (Outcome.PASS, (("crash", state),))


def inputs(seed):
    return Inputs(Run(EXERCISE, seed, threading.Event(), lend=None))


def test_the_inputs_depend_only_on_the_seed():
    for seed in range(50):
        assert inputs(seed).many("IDs", 20) == 20
        assert inputs(seed).several("keys", "abcd") == inputs(seed).several("keys", "abcd")
        assert len(set(inputs(seed).several("keys", "abcd", quick=1))) >= 2
        assert sorted(inputs(seed).several("keys", "ab", quick=1)) == ["a", "b"]


def test_the_seeds_reach_every_interleaving_and_no_other_order():
    found = {"".join(inputs(seed).interleaved("order", "ab", "XY")) for seed in range(80)}
    assert found == {"abXY", "aXbY", "aXYb", "XabY", "XaYb", "XYab"}
