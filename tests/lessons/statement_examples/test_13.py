"""The example of exercise 13.2 agrees with the reference solution."""

import pytest

from labsupport import Node, World
from labsupport.lessons.l13_task_frameworks.map_reduce import Count, Counted, Worker
from tests.lessons.copied import cell


def test_the_slow_workers_task_is_reassigned_and_counted_once(capsys):
    names = {"__name__": __name__}
    exec(cell("13", "x-13-2"), names)

    class SlowWorker(Worker):
        takes_s = 3

    class Client(Node):
        async def on_start(self, ctx):
            print(await ctx.rpc("coordinator", Count(["a rose is a rose", "is it a rose"]), timeout_s=20))

    nodes = {"coordinator": names["Coordinator"], "w1": Worker, "w2": SlowWorker}
    world = World(nodes, seed=3, clients={"client": Client})
    world.run(until_s=10)
    tasks = [event for event in world.trace.of_kind("send") if event.label == "task"][:4]
    assert [(event.peer, event.fields["id"]) for event in tasks[:3]] == [("w1", 1), ("w2", 2), ("w1", 2)]
    assert [event.at_s for event in tasks] == pytest.approx([0, 0, 2, 2.5], abs=0.3)
    assert tasks[3].fields["data"] == [{"a": 2}, {"a": 1}]
    assert eval(capsys.readouterr().out) == Counted({"a": 3, "it": 1, "rose": 3, "is": 2})
