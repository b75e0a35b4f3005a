"""The same workloads in the simulated world: virtual time, all faults, and the same again from a seed."""

from __future__ import annotations

import dataclasses
import importlib.util
import pathlib

import pytest

from labsupport.checkers.finding import Finding
from labsupport.node.contract import Node
from labsupport.node.faults import Faults, Partition
from labsupport.node.messages import message
from labsupport.sim.core import Property
from labsupport.sim.world import World
from labsupport.workloads import Setting, Step
from labsupport.workloads.clients import AllClients

FILE = pathlib.Path(__file__).parent / "nodes" / "gossip.py"
SETTING = Setting(nodes=("n1", "n2", "n3"), concurrency=3, seed=4)
PARTED = Faults(plan=[Partition([["n1"]], at_s=1.0, for_s=5.0)])


@pytest.fixture(scope="module")
def gossip():
    spec = importlib.util.spec_from_file_location("gossip", FILE)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def played(kind, faults, **options) -> tuple[Finding, World]:
    """A broadcast among three nodes, and what its check says."""
    clients = AllClients("broadcast", SETTING, **options)
    faults = dataclasses.replace(faults, until_s=10.0)
    world = World(dict.fromkeys(SETTING.nodes, kind), seed=4, faults=faults, clients=clients.kinds)
    clients.let_finish(world.run)
    return clients.finding(world), world


def test_a_broadcast_that_sends_again_holds_in_partitions_and_one_that_does_not_loses(gossip):
    good, _ = played(gossip.SavesAll, PARTED)
    assert good and len(good.latencies) > 20
    bad, _ = played(gossip.SendsOnce, PARTED)
    assert not bad and "missing" in bad.names


def test_a_broadcast_that_saves_holds_in_crashes_with_loss_and_duplicates(gossip):
    finding, _ = played(
        gossip.SavesAll, Faults(loss=0.1, duplicate=0.1, crashes_per_s=1.0, partitions_per_s=0.5), rate=20
    )
    assert finding


def test_the_same_seed_gives_the_same_run(gossip):
    (_, first), (_, again) = (played(gossip.SavesAll, PARTED) for _ in range(2))
    assert first.trace.digest() == again.trace.digest() and len(first.trace.history()) > 50


class NobodyAsks(Property):
    hears = ("call",)

    def heard(self, world, node, what, facts):
        return f"{node} asks"


def test_a_run_that_ends_with_a_violation_waits_for_no_client(gossip):
    clients = AllClients("broadcast", SETTING)
    world = World(gossip.SavesAll, clients=clients.kinds, properties=[NobodyAsks])
    clients.let_finish(world.run)
    assert world.violation.name == "NobodyAsks" and clients.busy


def test_planned_steps_are_taken_when_and_where_the_plan_says(gossip):
    plan = [(1.0, "n1", Step("broadcast", value=7)), (1.0, "n1", Step("broadcast", value=8)), (3.0, "n2", Step("read"))]
    finding, world = played(gossip.SavesAll, Faults(), plan=plan)
    *told, read = world.trace.history()
    assert finding and {(one.called, one.text) for one in told} == {(1e6, "broadcast(7)"), (1e6, "broadcast(8)")}
    assert read.called == 3e6 and sorted(read.result) == [7, 8]


@message
class Echo:
    echo: object


@message
class EchoOk:
    echo: object


GREETING = "hello "


class Echoes(Node):
    def on_echo(self, message, sender, ctx):
        ctx.reply(message, EchoOk(dataclasses.asdict(message)["echo"].removeprefix(GREETING)))


def test_a_node_gets_messages_of_its_own_class_also_where_its_code_does_not_name_it():
    clients = AllClients("echo", Setting(("n1",)), [(1.0, "n1", Step("echo", value="Ada"))])
    World(Echoes, nodes=1, clients=clients.kinds).run()
    assert not clients.errors
