"""The situations of lessons 00 and 01: each is one run for one seed, and says what it has shown, also to a learner."""

from __future__ import annotations

import importlib.util
import random

import pytest

from labsupport import Error, Node, message
from labsupport.checks.run import situations
from labsupport.lessons import catalogue
from labsupport.lessons.l00_start_here.checks.echo import Echoes
from labsupport.lessons.l00_start_here.checks.ping import Pinging
from labsupport.lessons.l01_why_distributed.checks.broadcast import Broadcasts
from labsupport.lessons.l01_why_distributed.checks.failure_detector import Detection
from labsupport.lessons.l01_why_distributed.checks.unique_ids import COLLISION_FREE_SEED, MANY_REQUEST_TIMES, Ids
from labsupport.lessons.l07_key_value.checks.register import RegisterCheck
from tests.support.exercise_folders import answer_path

RUNS = {
    "00.1/from_a_coroutine": (Echoes, "two nodes ask many questions at once"),
    "00.2/a_set_of_answered": (Pinging, "messages get lost, and some come twice"),
    "01.1/timer_for_each_peer": (Detection, "heartbeats get lost"),
    "01.2/number_of_each_life": (Ids, "a node dies and starts again"),
    "01.3/tells_all_itself": (Broadcasts, "nodes die while they save"),
    "07.2/without_rpc": (
        RegisterCheck,
        "values of two keys are written, and read everywhere",
    ),  # looks at their classes
}


def answer(kind: str, path: str) -> dict[str, type[Node]]:
    """The class of an answer file, as `replay` takes it."""
    spec = importlib.util.spec_from_file_location(path.rpartition("/")[2], answer_path(kind, path))
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    (name,) = catalogue.find(path.split("/")[0]).takes
    return {name: getattr(module, name)}


@pytest.mark.parametrize("file", RUNS)
def test_a_situation_is_the_same_run_for_the_same_seed(file):
    trial, title = RUNS[file]
    kinds = answer("right", file)
    first, again, other = (trial.replay(kinds, title, seed) for seed in (7, 7, 8))
    assert first.trace.digest() == again.trace.digest() != other.trace.digest()
    assert first.violation is None


def test_a_run_that_went_wrong_says_so_when_it_is_seen_again():
    world = Broadcasts.replay(answer("wrong", "01.3/sends_once"), "a message gets lost, and so does one of two", 1)
    assert str(world.violation).startswith("sends_once: n2 did not have") and world.trace.of_kind("lose")


def test_a_refusal_is_an_answer_and_no_failure_of_the_client():
    @message
    class Generate:
        pass

    class Refuses(Node):
        def on_generate(self, message, sender, ctx):
            ctx.reply(message, Error(11, "not now"))

    for title in situations(Ids):
        world = Ids.replay({"Generator": Refuses}, title, 1)
        refusals = ("returned an error for generate()", "returned no ID")
        assert world.violation is None or any(words in world.violation.sentence for words in refusals)


def test_the_world_of_good_luck_is_what_it_is_said_to_be():
    chance = random.Random(f"{COLLISION_FREE_SEED}/node/n1")  # as a world gives it to n1
    assert len({chance.getrandbits(12) for _ in MANY_REQUEST_TIMES}) == len(MANY_REQUEST_TIMES)
