"""A printed trace drops repeats before anything else, and keeps the faults and the events that the verdict names."""

import random
import re

import pytest

from labsupport import Crash, Faults, Node, World, message
from labsupport.checks import excerpt


@message
class ExcerptPoll:
    number: int


def run(seed, kinds_of_poll):
    """Return the trace of two nodes that poll each other, under crashes and duplicates."""
    draw = random.Random(seed)

    class Poller(Node):
        def on_start(self, ctx):
            ctx.set_timer("poll", 0.1)

        def on_timer(self, name, ctx):
            ctx.send(ctx.peers[0], ExcerptPoll(draw.randrange(kinds_of_poll)))
            ctx.set_timer("poll", 0.1)

        def on_excerpt_poll(self, message, sender, ctx):
            pass

    crashes = [Crash("n1", at_s=at_s + draw.random()) for at_s in (2, 4, 6)]
    world = World(Poller, nodes=2, seed=seed, faults=Faults(plan=crashes, duplicate=0.05))
    world.run(10)
    return world.trace


def printed(trace, named=()):
    return excerpt.excerpt(trace, named, {event.message for event in trace.of_kind("deliver")})


def is_shown(event, lines):
    return any(line.startswith(f"{event.at_s:9.4f} ") and f"{event.node} {event.words}" in line for line in lines)


@pytest.mark.parametrize("kinds_of_poll", [1, 8, 1000])
@pytest.mark.parametrize("seed", range(5))
def test_the_faults_and_the_named_events_stay_and_every_other_event_is_counted(seed, kinds_of_poll):
    trace = run(seed, kinds_of_poll)
    named = random.Random(seed).sample(trace.of_kind("send", "deliver"), 3)
    lines = printed(trace, [event.index for event in named])
    assert all(is_shown(event, lines) for event in (*named, *trace.of_kind("crash", "restart")))
    times = [float(line.split()[0]) for line in lines if re.match(r" *\d", line)]
    left_out = re.findall(r"(\d+) events are not shown", "\n".join(lines))
    assert times == sorted(times) and len(times) + sum(map(int, left_out)) == len(trace)
    assert len(lines) < 100 < len(trace)


@pytest.mark.parametrize("seed", range(5))
def test_no_new_line_and_no_first_duplicate_gives_way_to_a_repeat(seed):
    trace = run(seed, kinds_of_poll=8)
    firsts = {}
    for event in trace:
        firsts.setdefault((event.node, event.words), event)
    deliveries = trace.of_kind("deliver")
    duplicate = next(one for at, one in enumerate(deliveries) if one.message in [e.message for e in deliveries[:at]])
    lines = printed(trace)
    assert all(is_shown(event, lines) for event in (*firsts.values(), duplicate))
