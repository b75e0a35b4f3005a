"""Test the simulator's fault injection and timers, and that a seed determines the whole run."""

from __future__ import annotations

import doctest
import pathlib
import subprocess
import sys

import pytest

from labsupport.errors import LearnerError
from labsupport.node.contract import Node
from labsupport.node.faults import Crash, Faults, Link, Partition, Pause, Skew
from labsupport.node.messages import message
from labsupport.sim import world as world_module
from labsupport.sim.world import World

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]


@message
class Tick:
    number: int


class Sender(Node):
    """Send 100 numbered messages from n1 to n2, one every 10 ms, and record each arrival."""

    def on_start(self, ctx):
        self.number, self.got = 0, []
        if ctx.me == "n1":
            ctx.set_timer("next", 0.01)

    def on_timer(self, name, ctx):
        self.number += 1
        ctx.send("n2", Tick(self.number))
        if self.number < 100:
            ctx.set_timer("next", 0.01)

    def on_tick(self, message, sender, ctx):
        self.got.append((message.number, ctx.now()))


def received(faults, **options):
    world = World(Sender, nodes=2, seed=3, faults=faults, **options)
    world.run()
    return [number for number, _ in world["n2"].got], world


def test_without_faults_every_message_arrives_once_and_in_order():
    assert received(Faults(link=Link(delay_ms=1)))[0] == list(range(1, 101))


def test_messages_are_lost_at_about_the_configured_rate():
    numbers, world = received(Faults(loss=0.3))
    assert 50 < len(numbers) < 90
    assert len(world.trace.of_kind("lose")) == 100 - len(numbers)


def test_messages_are_duplicated_at_about_the_configured_rate():
    numbers, _ = received(Faults(duplicate=0.3))
    assert 10 < len(numbers) - len(set(numbers)) < 50


@message
class Handful:
    numbers: list


def test_each_delivery_is_an_independent_copy_of_the_sent_message():
    class Changes(Node):
        def on_start(self, ctx):
            self.got, self.sent = [], [[1], [2]]
            for peer in ctx.peers if ctx.me == "n1" else ():
                ctx.send(peer, Handful(self.sent))

        def on_handful(self, message, sender, ctx):
            self.got.append(message)
            message.numbers[0].append(3)

    world = World(Changes, nodes=2, faults=Faults(duplicate=1.0))
    world.run()
    assert [message.numbers for message in world["n2"].got] == [[[1, 3], [2]]] * 2
    assert world["n1"].sent == [[1], [2]]
    assert {str(event.body["numbers"]) for event in world.trace.of_kind("send", "deliver")} <= {"[[1], [2]]"}


def test_variable_delays_reorder_messages():
    numbers, _ = received(Faults(link=Link(delay_ms=50, distribution="exponential")))
    assert sorted(numbers) == list(range(1, 101)) and numbers != sorted(numbers)


def test_a_straggler_is_overtaken_by_later_messages_but_not_lost():
    numbers, _ = received(Faults(link=Link(delay_ms=1, straggle=0.05, straggle_ms=2000)))
    assert sorted(numbers) == list(range(1, 101)) and numbers[:50] != list(range(1, 51))


def test_a_partition_drops_messages_until_it_heals():
    numbers, _ = received(Faults(link=Link(delay_ms=0), plan=[Partition([["n1"]], at_s=0.305, for_s=0.3)]))
    assert numbers == [*range(1, 31), *range(61, 101)]


def test_a_partition_that_begins_when_another_one_ends_is_not_healed_with_it():
    plan = [Partition([["n1"]], at_s=0.305, for_s=0.3), Partition([["n2"]], at_s=0.605, for_s=0.3)]
    assert received(Faults(link=Link(delay_ms=0), plan=plan))[0] == [*range(1, 31), *range(91, 101)]


@pytest.mark.parametrize("first, lost", [("n1", True), ("n2", False)])
def test_a_one_way_partition_drops_messages_in_one_direction_only(first, lost):
    numbers, _ = received(Faults(link=Link(delay_ms=0), plan=[Partition([[first]], one_way=True)]))
    assert (numbers == []) is lost


def test_a_partition_can_isolate_the_current_leader():
    class Leads(Sender):
        def on_tick(self, message, sender, ctx):
            ctx.note("leader")

    world = World(Leads, nodes=3, faults=Faults(plan=[Partition([["leader"]], at_s=0.5)]))
    world.run()
    assert world.cuts == {("n1", "n2"), ("n2", "n1"), ("n2", "n3"), ("n3", "n2")}


def test_a_node_that_is_down_receives_nothing():
    _, world = received(Faults(link=Link(delay_ms=0), plan=[Crash("n2", 0.305, restart_after_s=0.3)]))
    assert [number for number, _ in world["n2"].got] == list(range(61, 101))
    assert {event.label for event in world.trace.of_kind("lose")} == {"receiver is down"}


def test_a_paused_node_receives_its_queued_messages_when_it_resumes():
    numbers, world = received(Faults(link=Link(delay_ms=0), plan=[Pause("n2", 0.305, for_s=0.3)]))
    assert numbers == list(range(1, 101))
    assert {at for number, at in world["n2"].got if 31 <= number <= 60} == {0.605}


def test_a_paused_node_that_crashes_loses_its_queued_messages():
    plan = [Pause("n2", 0.305, for_s=0.3), Crash("n2", 0.5, restart_after_s=0.05)]
    _, world = received(Faults(link=Link(delay_ms=0), plan=plan))
    assert 31 not in [number for number, _ in world["n2"].got]


def test_a_timer_that_is_reset_right_after_a_pause_still_fires():
    class PutsOff(Sender):
        def on_tick(self, message, sender, ctx):
            ctx.set_timer("watch", 0.1)

        def on_timer(self, name, ctx):
            if name == "watch":
                ctx.note("silence")
            else:
                super().on_timer(name, ctx)

    faults = Faults(link=Link(delay_ms=0), plan=[Pause("n2", 0.305, for_s=0.3)])
    world = World(PutsOff, nodes=2, seed=3, faults=faults)
    world.run()
    assert [round(note["at_s"], 2) for note in world.trace.notes("silence")] == [1.1]


def test_a_retry_right_after_a_timeout_gets_its_full_timeout():
    class Insists(Sender):
        async def on_start(self, ctx):
            for _ in range(3 if ctx.me == "n1" else 0):
                try:
                    await ctx.rpc("n2", Tick(1), timeout_s=0.2)
                except TimeoutError:
                    ctx.note("gave up")

        def on_tick(self, message, sender, ctx):
            pass

    world = World(Insists, nodes=2, faults=Faults(link=Link(delay_ms=0)))
    world.run()
    assert [note["at_s"] for note in world.trace.notes("gave up")] == [0.2, 0.4, 0.6]


def test_a_node_that_sets_timers_for_the_remaining_time_reaches_its_deadline():
    class Waits(Sender):
        def on_start(self, ctx):
            self.until = ctx.now() + ctx.random.uniform(0.1, 0.3)
            ctx.set_timer("look", 0.05)

        def on_timer(self, name, ctx):
            if ctx.now() < self.until:
                ctx.set_timer("look", self.until - ctx.now())
            else:
                ctx.note("there")

    world = World(Waits, nodes=3)
    world.run(max_events=100)
    assert len(world.trace.notes("there")) == 3


def test_repeated_zero_length_sleeps_advance_the_clock():
    class Waits(Sender):
        async def on_start(self, ctx):
            while ctx.now() < 0.00001:
                await ctx.sleep(0)
            ctx.note("there")

    world = World(Waits, nodes=3)
    world.run(max_events=100)
    assert len(world.trace.notes("there")) == 3


def test_a_fault_plan_that_names_an_unknown_node_is_rejected():
    with pytest.raises(LearnerError, match="n7"):
        World(Sender, nodes=2, faults=Faults(plan=[Crash("n7", 1)]))
    with pytest.raises(LearnerError, match="leader"):
        # A skew cannot target the leader.
        World(Sender, nodes=2, faults=Faults(plan=[Skew("leader", 1)]))


def test_crash_at_save_injects_crashes_both_before_and_after_the_save():
    class Saves(Node):
        def on_start(self, ctx):
            ctx.set_timer("t", 0.01)

        def on_timer(self, name, ctx):
            ctx.note("trying", number=ctx.load("count", 0) + 1)
            ctx.save(count=ctx.load("count", 0) + 1)
            ctx.note("saved", number=ctx.load("count"))
            ctx.set_timer("t", 0.01)

    world = World(Saves, nodes=1, seed=1, faults=Faults(crash_at_save=0.2))
    world.run(20)
    tried = [note["number"] for note in world.trace.notes("trying")]
    again = {number for number in tried if tried.count(number) > 1}
    crashed_after = set(tried) - {note["number"] for note in world.trace.notes("saved")} - again
    assert len(again) > 5 and len(crashed_after) > 5


def test_the_cause_of_a_delivery_is_its_send_event():
    _, world = received(Faults(link=Link(delay_ms=1)))
    trace = world.trace
    for event in trace.of_kind("deliver"):
        sent = trace[event.cause]
        assert (sent.kind, sent.message, sent.node) == ("send", event.message, event.peer)


DIGESTS = """
import sys
sys.path.insert(0, sys.argv[1])
sys.path.insert(0, sys.argv[2])
from right import Client, Raft
from labsupport.node.faults import Faults
from labsupport.sim import world as world_module
from labsupport.sim.world import World

HARSH = Faults(loss=0.05, duplicate=0.05, crashes_per_s=3, partitions_per_s=1, pauses_per_s=1, crash_at_save=0.01,
               aim=0.5, skew=0.1)
for seed in range(int(sys.argv[3])):
    world = World(Raft, nodes=5, seed=seed, faults=HARSH, clients={"c1": Client})
    world.advance(max_events=150)
    print(world.trace.digest())
"""


def test_a_seed_produces_the_same_trace_in_every_process_and_with_every_hash_seed():
    printed = []
    for hash_seed in ("0", "1", "2718"):
        command = [sys.executable, "-c", DIGESTS, str(HERE / "rafts"), str(ROOT), "60"]
        done = subprocess.run(command, env={"PYTHONHASHSEED": hash_seed}, capture_output=True, text=True, check=True)
        printed.append(done.stdout.split())
    assert printed[0] == printed[1] == printed[2]
    assert len(set(printed[0])) == 60


def test_the_correct_raft_elects_a_leader_and_commits_safely_under_faults(raft):
    right, properties = raft("right"), raft("properties")
    faults = Faults(loss=0.02, duplicate=0.02, crashes_per_s=1, partitions_per_s=1, crash_at_save=0.001, until_s=3)
    for seed in range(5):
        clients = {"c1": right.Client, "c2": right.Client}
        world = World(right.Raft, nodes=5, seed=seed, faults=faults, clients=clients, properties=properties.SAFETY)
        assert world.run(5) is None
        assert world.trace.notes("leader")
        late = [note for note in world.trace.notes("applied") if note["at_s"] > 4]
        assert {note["node"] for note in late} == {"n1", "n2", "n3", "n4", "n5"}
        assert len(world.trace.history()) > 20


def test_the_doctests_of_the_world_module_pass():
    done = doctest.testmod(world_module)
    assert done.attempted >= 6 and done.failed == 0


def test_requests_with_equal_timeouts_expire_on_time_whichever_of_them_are_answered():
    @message
    class Probe:
        number: int

    class Picky(Node):
        def on_probe(self, message, sender, ctx):
            if message.number % 3:
                ctx.reply(message, Probe(message.number))

    class Prober(Node):
        async def on_start(self, ctx):
            for number in range(12):
                ctx.spawn(self.probe(number, ctx))
                await ctx.sleep(0.1)

        async def probe(self, number, ctx):
            try:
                await ctx.rpc("n1", Probe(number), timeout_s=2.0 if number % 2 else 0.5)
            except TimeoutError:
                ctx.note("expired", number=number)

    world = World(Picky, nodes=1, clients={"c1": Prober})
    world.run()
    expired = [(note["number"], round(note["at_s"], 3)) for note in world.trace.notes("expired")]
    assert expired == [(0, 0.5), (6, 1.1), (3, 2.3), (9, 2.9)]
    assert world.now_s == pytest.approx(3.1)
