"""A printed trace drops repeats before anything else, and keeps the faults and the events that the verdict names."""

import itertools
import random
import re

import pytest

from labsupport import Crash, Faults, Node, World, message
from labsupport.checks import excerpt
from labsupport.node.spacetime import has_omissions
from labsupport.node.trace import Trace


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
    return excerpt.excerpt(trace, range(len(trace)), named)


def assert_each_gap_is_counted_at_its_place(trace, lines):
    """Walk through the run and its lines together. A message's arrival stands for its sending."""
    arrivals = [event for event in trace.of_kind("deliver", "lose") if is_shown(event, lines)]
    told = {event.cause for event in arrivals} | {event.index for event in trace.of_kind("start")}
    remaining = iter(trace)
    announced = 0
    for line in lines[1:]:
        if notice := re.search(r"(\d+) events? (is|are) not shown", line):
            assert not announced
            announced = int(notice[1])
            continue
        skipped = list(itertools.takewhile(lambda event, line=line: not is_shown(event, [line]), remaining))
        assert sum(event.index not in told for event in skipped) <= announced <= len(skipped), line
        announced = 0
    assert sum(event.index not in told for event in remaining) == announced


def is_shown(event, lines):
    return any(line.startswith(f"{event.at_s:9.4f} ") and f"{event.node} {event.words}" in line for line in lines)


@pytest.mark.parametrize("kinds_of_poll", [1, 8, 1000])
@pytest.mark.parametrize("seed", range(5))
def test_the_faults_and_the_named_events_stay_and_every_other_event_is_counted(seed, kinds_of_poll):
    trace = run(seed, kinds_of_poll)
    named = random.Random(seed).sample(trace.of_kind("send", "deliver"), 3)
    lines = printed(trace, [event.index for event in named])
    assert all(is_shown(event, lines) for event in (*named, *trace.of_kind("crash", "restart")))
    assert_each_gap_is_counted_at_its_place(trace, lines)
    assert len(lines) < 130 < len(trace)


@pytest.mark.parametrize("seed", range(5))
def test_the_events_that_a_check_has_not_selected_are_counted_and_named_at_their_place(seed):
    trace = run(seed, kinds_of_poll=1000)
    selected = [event.index for event in random.Random(seed).sample(trace.of_kind("deliver", "timer"), 6)]
    lines = excerpt.excerpt(trace, selected, named=())
    assert_each_gap_is_counted_at_its_place(trace, lines)
    assert has_omissions(lines) and any("not shown (excerpt_poll, timer" in line for line in lines)


def test_a_complete_run_has_no_notice():
    whole = run(1, kinds_of_poll=1)
    trace = Trace(whole.nodes, whole.records[: excerpt.MAX_LINES], whole.seed)
    lines = printed(trace)
    assert len(lines) == 1 + len(trace) and not has_omissions(lines)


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
