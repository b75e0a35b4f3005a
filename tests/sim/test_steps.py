"""Test that a recorded step can still be replayed after the shrinker has removed other steps."""

from __future__ import annotations

import dataclasses

from labsupport.node.contract import Node
from labsupport.node.messages import message
from labsupport.sim.scenario import Scenario
from labsupport.sim.steps import RunStep, Steps, steps_of


@message
class Said:
    number: int


@message
class Asked:
    pass


@message
class Answered:
    pass


class Speaker(Node):
    """On each timer, record three random numbers and send the next sequence number to n2."""

    def on_start(self, ctx):
        self.count, self.chance, self.heard = 0, [], []
        if ctx.me == "n1":
            for name in ("a", "b", "c"):
                ctx.set_timer(name, 1)

    def on_timer(self, name, ctx):
        self.count += 1
        self.chance.append((ctx.random.random(), ctx.random.choice(range(1000)), ctx.random.uniform(0, 1)))
        ctx.send("n2", Said(self.count))

    def on_said(self, message, sender, ctx):
        self.heard.append(message.number)


class Asker(Node):
    """Send one request from n1 to every peer, and count the responses."""

    async def on_start(self, ctx):
        self.answers = 0
        for peer in ctx.peers if ctx.me == "n1" else ():
            ctx.spawn(self.ask(peer, ctx))

    async def ask(self, peer, ctx):
        await ctx.rpc(peer, Asked(), 1)
        self.answers += 1

    def on_asked(self, message, sender, ctx):
        ctx.reply(message, Answered())


def replay(kind: type[Node], nodes: int, steps: list[RunStep]) -> tuple[Steps, list[RunStep]]:
    """Execute the steps that are possible, and return the world and the steps that it recorded."""
    world = Scenario(kind).steps(7, nodes)
    for step in steps:
        world.do(step)
    return world, steps_of(world.trace.records, world.drawn)


STEPS = [*(RunStep("timer", "n1", name) for name in "abc"), RunStep("deliver", "n2", ("n1", "said", (2,)))]


def test_a_replayed_step_gets_its_recorded_random_numbers():
    world, (_, _, third, _) = replay(Speaker, 2, STEPS)
    again, (taken,) = replay(Speaker, 2, [third])
    assert again["n1"].chance == world["n1"].chance[2:]
    assert taken.drawn == third.drawn != ()


def test_a_delivery_uses_the_message_of_the_same_send_even_if_its_content_changed():
    world, (_, second, third, heard) = replay(Speaker, 2, STEPS)
    again, _ = replay(Speaker, 2, [second, third, heard])
    assert (world["n2"].heard, again["n2"].heard) == ([2], [1])


def test_a_delivery_falls_back_to_equal_content_if_the_sending_step_was_removed():
    _, (first, _, third, heard) = replay(Speaker, 2, STEPS)
    again, _ = replay(Speaker, 2, [first, third, heard])
    assert again["n2"].heard == [2]


def test_a_delivery_falls_back_to_a_response_from_another_node():
    answer = RunStep("deliver", "n1", ("n2", "answered", ()))
    asked = [RunStep("deliver", name, ("n1", "asked", ())) for name in ("n2", "n3")]
    assert replay(Asker, 3, [asked[1], answer])[0]["n1"].answers == 1
    assert replay(Asker, 3, [*asked, answer, answer])[0]["n1"].answers == 2
    assert replay(Asker, 3, [asked[0], answer, answer])[0]["n1"].answers == 1


def test_a_step_that_runs_out_of_recorded_random_numbers_uses_the_seeded_generator():
    _, (first, *_) = replay(Speaker, 2, STEPS)
    short = dataclasses.replace(first, drawn=first.drawn[:1])
    assert replay(Speaker, 2, [short])[0]["n1"].chance[0][0] == first.drawn[0]
    assert len(replay(Speaker, 2, [short])[1][0].drawn) == len(first.drawn)
