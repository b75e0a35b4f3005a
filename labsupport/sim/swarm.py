"""Guided random search: each seed draws its own cluster size, length and mixture of faults, zero included.

Where the states are too many to visit (`labsupport.sim.exhaustive`), runs are drawn by lot. One would think that the
best runs have a little of every fault. But faults hide each other: where messages are lost all the time no log grows
long, and a node that keeps crashing never leads for long enough to do harm. So any fixed mixture has blind spots, and
each seed draws its own, in which some kinds of fault are left out altogether (A. Groce et al., *Swarm Testing*, 2012).

Faults say what must never happen, and nothing about what has to: nodes that do nothing pass every such run. So a
quarter of the seeds end in a calm network in which something good must happen, and the search adds up which of the
scenario's goals it has *sometimes* reached. A quarter have no fault but delays, and two thirds of the others aim at the
leader. The seed decides all of it, so a run that fails can be made again, and smaller (`labsupport.sim.shrink`).
"""

from __future__ import annotations

import random
from collections.abc import Iterable

from labsupport.node.faults import Faults, Link
from labsupport.sim.node_states import heard_in
from labsupport.sim.scenario import Scenario, Tried
from labsupport.sim.world import World

LENGTHS = (150, 500, 1000, 1500, 4000)  # events: persistence shows in many short runs, Figure 8 only in long ones
CALM_S = 5.0  # how long the network is calm at the end of a run that also asks for progress


def draw(scenario: Scenario, seed: int) -> tuple[int, Faults, int]:
    """Draw the number of nodes, what goes wrong, and how many events there are."""
    stream = random.Random(f"{seed}/swarm")
    nodes, events = stream.choice(list(scenario.nodes)), stream.choice(LENGTHS)
    link = Link(
        delay_ms=stream.choice((1.0, 3.0, 10.0, 30.0, 80.0, 160.0)),
        distribution=stream.choice(("uniform", "exponential")),
        straggle=stream.choice((0.0, 0.0, 0.02, 0.1)),
        straggle_ms=stream.choice((100.0, 200.0, 400.0)),
    )
    if stream.random() < 0.25:
        return nodes, Faults(link=link), events
    faults = Faults(
        loss=stream.choice((0.0, 0.01, 0.05, 0.2)),
        duplicate=stream.choice((0.0, 0.02, 0.1)),
        link=link,
        crashes_per_s=stream.choice((0.0, 1.0, 4.0, 10.0)),
        partitions_per_s=stream.choice((0.0, 0.5, 2.0)),
        pauses_per_s=stream.choice((0.0, 0.0, 1.0)),
        down_ms=stream.choice(((1.0, 10.0), (5.0, 60.0), (5.0, 300.0))),
        crash_at_save=stream.choice((0.0, 0.01, 0.05, 0.2)),
        aim=stream.choice((0.0, 0.8, 0.8)),
        skew=stream.choice((0.0, 0.0, 0.1)),
    )
    return nodes, faults, events


def run(scenario: Scenario, seed: int, longest: int = max(LENGTHS)) -> World:
    """Run what a seed draws, with so many events at most before the calm; the world, with its violation if any."""
    nodes, faults, events = draw(scenario, seed)
    world = World(
        scenario.kind, nodes=nodes, seed=seed, faults=faults, clients=scenario.clients, properties=scenario.properties
    )
    world.advance(max_events=min(events, longest))
    if seed % 4 == 3 and world.violation is None:
        world.calm()
        world.advance(until_s=world.now_s + CALM_S, max_events=20 * longest)
    world.finish()
    return world


def search(scenario: Scenario, seeds: Iterable[int], tried: Tried) -> None:
    """Run seed after seed until one fails, and add up what they show."""
    for seed in seeds:
        world = run(scenario, seed)
        tried.schedules, tried.events = tried.schedules + 1, tried.events + world.events
        tried.reached.update(heard_in(world.records).intersection(scenario.sometimes))
        if world.violation is not None:
            tried.failed = world
            return
        world.discard()
