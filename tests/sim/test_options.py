"""Test disk loss, fault durations, `Property.after`, unrecorded worlds, vector clocks and parallel search."""

from __future__ import annotations

import hashlib
import multiprocessing

import pytest

from labsupport import ByHand, Crash, Faults, LearnerError, Node, Property, World, explore, message
from labsupport.sim import parallel, swarm
from labsupport.sim.explore import of_world
from labsupport.sim.scenario import Scenario, Tried


@message
class Beat:
    count: int


class Counter(Node):
    """Count timer events on disk, and send each count to the peers."""

    def on_start(self, ctx):
        self.count = ctx.load("count", 0)
        self.received = 0
        ctx.set_timer("beat", 0.05)

    def on_timer(self, name, ctx):
        self.count += 1
        ctx.save(count=self.count)
        if self.count % 7 == 0:
            ctx.note("leader")
        for peer in ctx.peers:
            ctx.send(peer, Beat(self.count))
        ctx.set_timer("beat", 0.05)

    def on_beat(self, message, sender, ctx):
        self.received += 1


class NeverDecreases(Property):
    def __init__(self):
        self.counts = {}

    def after(self, world, name, node):
        if node is None:
            return ""
        previous = self.counts.get(name, 0)
        self.counts[name] = node.count
        return f"{name} went from {previous} to {node.count}" if node.count < previous else ""


@pytest.mark.parametrize(("lose_disk", "count"), [(False, 10), (True, 0)])
def test_a_planned_crash_erases_the_disk_only_on_request(lose_disk, count):
    crash = Crash("n1", at_s=0.52, restart_after_s=0.1, lose_disk=lose_disk)
    world = World(Counter, nodes=1, faults=Faults(plan=[crash]))
    world.run(until_s=0.63)
    assert world["n1"].count == count
    assert ("loses its disk" in str(world.trace)) is lose_disk


def test_random_crashes_erase_disks_with_the_given_probability():
    def labels(probability):
        world = World(Counter, faults=Faults(crashes_per_s=10, lose_disk=probability))
        world.run(until_s=3)
        return {event.label for event in world.trace.of_kind("crash")}

    assert labels(0) == {""}
    assert labels(0.5) == {"", "and loses its disk"}
    assert labels(1) == {"and loses its disk"}


@pytest.mark.parametrize("faults", [Faults(crashes_per_s=2, lose_disk=1), Faults(crash_at_save=0.05, lose_disk=1)])
def test_a_violation_caused_by_disk_loss_is_shrunk_and_replayed(faults):
    world = World(Counter, faults=faults, properties=[NeverDecreases])
    assert world.run(until_s=30).name == "NeverDecreases"
    finding = of_world(world)
    assert 0 < len(finding.steps) <= 4
    assert ByHand(Counter, properties=[NeverDecreases], after=finding.steps).violation.name == "NeverDecreases"


@pytest.mark.parametrize(
    ("options", "begin", "end"),
    [
        ({"pauses_per_s": 0.1, "paused_ms": (1500, 1500)}, "pause", "resume"),
        ({"partitions_per_s": 0.1, "parted_ms": (1500, 1500)}, "partition", "heal"),
    ],
)
def test_random_faults_last_as_long_as_configured(options, begin, end):
    world = World(Counter, nodes=2, faults=Faults(**options))
    world.run(until_s=60)
    assert world.trace.of_kind(end)[0].at_s - world.trace.of_kind(begin)[0].at_s == pytest.approx(1.5, abs=0.001)


@pytest.mark.parametrize("options", [{"lose_disk": 2}, {"paused_ms": 100}, {"parted_ms": (-1, 5)}])
def test_an_invalid_option_is_refused(options):
    with pytest.raises(LearnerError, match=next(iter(options))):
        Faults(**options)


def test_seeds_produce_the_same_runs_as_in_release_998f4f2():
    runs = [swarm.run(Scenario(Counter), seed, 500) for seed in range(40)]
    events = [(event.at_s, event.kind, event.node, event.peer) for world in runs for event in world.trace]
    assert hashlib.sha256(repr(events).encode()).hexdigest()[:16] == "d1c07d6618e98fc1"


class ReceivesNothing(Property):
    name = "silence"

    def after(self, world, name, node):
        return f"{name} received a beat" if node is not None and node.received else ""


def test_the_exhaustive_search_checks_the_nodes_after_every_step():
    finding = explore(Counter, nodes=2, properties=[ReceivesNothing], schedules=0).finding
    assert finding.broken == "silence"
    assert [step.kind for step in finding.steps] == ["timer", "deliver"]


def test_an_instance_attribute_called_name_does_not_rename_a_property():
    class Watches(Property):
        def __init__(self):
            self.name = "n1"

        def at_end(self, world):
            return "wrong"

    assert NeverDecreases().name == "NeverDecreases"
    assert World(Counter, properties=[Watches]).finish().name == "Watches"


def test_an_unrecorded_world_runs_the_same_way_without_a_full_trace():
    faults = Faults(crashes_per_s=3, loss=0.1, aim=1.0)
    recorded = World(Counter, faults=faults)
    unrecorded = World(Counter, faults=faults, record=False)
    for world in (recorded, unrecorded):
        world.run(until_s=5)
    assert unrecorded.events == recorded.events
    assert [host.disk for host in unrecorded.hosts.values()] == [host.disk for host in recorded.hosts.values()]
    assert {event.kind for event in unrecorded.trace} == {"note"}


def test_vector_clocks_order_a_send_before_its_delivery_but_not_concurrent_events():
    world = World(Counter, nodes=2)
    world.run(until_s=0.07)
    trace = world.trace
    delivery = trace.of_kind("deliver")[0]
    first_send, second_send = trace.of_kind("send")
    assert (first_send.clock, second_send.clock) == ((4, 0), (0, 4))
    assert trace[delivery.cause].before(delivery)
    assert not delivery.before(trace[delivery.cause])
    assert not first_send.before(second_send) and not second_send.before(first_send)


class Brief(Node):
    def on_start(self, ctx):
        ctx.note("started")


class FailsWithSeed40(Property):
    def at_end(self, world):
        return "unlucky" if world.seed == 40 else ""


def test_worker_processes_run_the_batches_before_the_first_failure():
    scenario = Scenario(Brief, nodes=(1,), properties=[FailsWithSeed40], sometimes=["started"])
    totals = Tried()
    assert parallel.skip_passing_seeds(scenario, range(100), 2, totals) == range(32, 100)
    assert totals.schedules == totals.reached["started"] == 32


@pytest.mark.long
@pytest.mark.parametrize("properties", [[], [FailsWithSeed40]])
def test_the_result_of_a_search_does_not_depend_on_the_number_of_cores(properties):
    children = set(multiprocessing.active_children())
    options = {"nodes": 1, "properties": properties, "sometimes": ["started"], "states": 0, "schedules": 50}
    alone = explore(Brief, **options)
    shared = explore(Brief, cores=2, **options)
    assert (str(shared), shared.reached) == (str(alone), alone.reached)
    assert shared.schedules == (41 if properties else 50)
    assert set(multiprocessing.active_children()) <= children
