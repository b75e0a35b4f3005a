"""Test that the exhaustive search's summaries of node states agree with a full replay of the same steps."""

from __future__ import annotations

import collections
import itertools
import uuid

import pytest

from labsupport.node.contract import Node
from labsupport.node.messages import message
from labsupport.sim import exhaustive, state
from labsupport.sim.exhaustive import SearchLimits
from labsupport.sim.scenario import Scenario


@pytest.fixture(autouse=True)
def replay_every_state(monkeypatch):
    """Make the search replay the steps to every state, and compare the result with its summary."""
    monkeypatch.setattr(exhaustive, "CHECK_EVERY", 1)


@message
class Greeting:
    number: int


class Greets(Node):
    def on_start(self, ctx):
        self.got = 0
        for peer in ctx.peers:
            ctx.send(peer, Greeting(ctx.random.randrange(100)))

    def on_greeting(self, message, sender, ctx):
        self.got += message.number


@pytest.mark.parametrize("limits", [SearchLimits(timers=3), SearchLimits(timers=2, crashes=1)])
def test_every_summarized_raft_state_matches_a_full_replay(limits, raft, scenario):
    setup = Scenario(raft("right").Raft, (3,), {}, scenario["properties"])
    assert exhaustive.StateSearch(setup, limits=SearchLimits(**{**vars(limits), "states": 400})).run().states == 400


def test_summarized_states_account_for_client_messages(raft, scenario):
    setup = Scenario(raft("right").Raft, (2,), {"c1": raft("figure_8").Writer}, scenario["properties"])
    assert exhaustive.StateSearch(setup, nodes=2, limits=SearchLimits(states=300, clients=True)).run().states == 300


def test_the_search_handles_a_node_that_reads_its_clock():
    class Clocked(Greets):
        def on_greeting(self, message, sender, ctx):
            self.got = ctx.now()

    done = exhaustive.StateSearch(Scenario(Clocked, (3,)), limits=SearchLimits(crashes=1, depth=4)).run()
    assert done.complete and done.states > 100


def test_queues_with_the_same_items_in_different_orders_are_different_states():
    class Queue(Greets):
        def on_start(self, ctx):
            self.queue = collections.deque()
            ctx.set_timer("look", 1)
            ctx.set_timer(("look", "again"), 1)
            if ctx.me != "n1":
                ctx.send("n1", Greeting(int(ctx.me[1:])))

        def on_greeting(self, message, sender, ctx):
            self.queue.append(message.number)

        def on_timer(self, name, ctx):
            assert [*self.queue] != [3, 2]

    assert exhaustive.climb(Scenario(Queue, (3,))).failed.violation.name == "AssertionError in on_timer"


@pytest.mark.parametrize(
    "one, other",
    [
        (itertools.count(1), itertools.count(2)),
        (uuid.UUID(int=1), uuid.UUID(int=2)),
        (Greets, Greeting),
        (Greets().on_start, Greets().on_greeting),
    ],
)
def test_iterators_uuids_classes_and_methods_have_distinct_canonical_texts(one, other):
    assert state.told(one) != state.told(other)


def test_replaying_the_steps_of_a_counterexample_reproduces_the_violation(raft, scenario):
    setup = Scenario(raft("wrong/vote_not_saved").Wrong, (3,), {}, scenario["properties"])
    done = exhaustive.climb(setup)
    world = setup.steps(0, 3)
    assert all([world.do(step) for step in done.steps])
    assert str(world.violation) == str(done.failed.violation)


def test_an_exception_in_on_start_is_found_before_any_step():
    class Breaks(Greets):
        def on_start(self, ctx):
            raise KeyError(ctx.me)

    done = exhaustive.climb(Scenario(Breaks, (3,)))
    assert done.steps == [] and done.failed.violation.name == "KeyError in on_start"
