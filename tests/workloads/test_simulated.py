"""Test workloads in the simulator, with virtual time, injected faults and reproducible runs."""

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

GOSSIP_FILE = pathlib.Path(__file__).parent / "nodes" / "gossip.py"
SETTING = Setting(nodes=("n1", "n2", "n3"), concurrency=3, seed=4)
PARTITION = Faults(plan=[Partition([["n1"]], at_s=1.0, for_s=5.0)])


@pytest.fixture(scope="module")
def gossip():
    spec = importlib.util.spec_from_file_location("gossip", GOSSIP_FILE)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def simulate_broadcast(node_class, faults, **options) -> tuple[Finding, World]:
    """Simulate the broadcast workload on three nodes, and return the finding and the world."""
    clients = AllClients("broadcast", SETTING, **options)
    faults = dataclasses.replace(faults, until_s=10.0)
    world = World(dict.fromkeys(SETTING.nodes, node_class), seed=4, faults=faults, clients=clients.kinds)
    clients.let_finish(world.run)
    return clients.finding(world), world


def test_a_broadcast_survives_a_partition_only_if_it_retransmits(gossip):
    good, _ = simulate_broadcast(gossip.SavesAll, PARTITION)
    assert good and len(good.latencies) > 20
    bad, _ = simulate_broadcast(gossip.SendsOnce, PARTITION)
    assert not bad and "missing" in bad.names


def test_a_broadcast_with_durable_state_survives_crashes_loss_and_duplicates(gossip):
    finding, _ = simulate_broadcast(
        gossip.SavesAll, Faults(loss=0.1, duplicate=0.1, crashes_per_s=1.0, partitions_per_s=0.5), rate=20
    )
    assert finding


def test_the_same_seed_gives_the_same_run(gossip):
    _, first = simulate_broadcast(gossip.SavesAll, PARTITION)
    _, second = simulate_broadcast(gossip.SavesAll, PARTITION)
    assert first.trace.digest() == second.trace.digest() and len(first.trace.history()) > 50


class NoOperations(Property):
    hears = ("call",)

    def heard(self, world, node, what, facts):
        return f"{node} invoked an operation"


def test_a_violation_ends_the_run_without_waiting_for_the_clients(gossip):
    clients = AllClients("broadcast", SETTING)
    world = World(gossip.SavesAll, clients=clients.kinds, properties=[NoOperations])
    clients.let_finish(world.run)
    assert world.violation.name == "NoOperations" and clients.busy


def test_planned_steps_are_performed_at_their_planned_times(gossip):
    plan = [(1.0, "n1", Step("broadcast", value=7)), (1.0, "n1", Step("broadcast", value=8)), (3.0, "n2", Step("read"))]
    finding, world = simulate_broadcast(gossip.SavesAll, Faults(), plan=plan)
    *broadcasts, read = world.trace.history()
    assert finding and {(op.called, op.text) for op in broadcasts} == {(1e6, "broadcast(7)"), (1e6, "broadcast(8)")}
    assert read.called == 3e6 and sorted(read.result) == [7, 8]


@message
class Echo:
    echo: object


@message
class EchoOk:
    echo: object


GREETING = "hello "


class EchoNode(Node):
    def on_echo(self, message, sender, ctx):
        ctx.reply(message, EchoOk(dataclasses.asdict(message)["echo"].removeprefix(GREETING)))


def test_a_handler_receives_an_instance_of_the_message_class_even_if_the_node_never_names_it():
    clients = AllClients("echo", Setting(("n1",)), [(1.0, "n1", Step("echo", value="Ada"))])
    world = World(EchoNode, nodes=1, clients=clients.kinds)
    world.run()
    assert not clients.errors
    assert [operation.result for operation in world.trace.history()] == ["Ada"]
