"""The advice of lesson 07 holds for its reference solutions, and its conditions are needed."""

import pytest

from labsupport import Node, World, message
from tests.lessons.test_copied_protocols import run_cells


@pytest.mark.parametrize(
    ("tea_writer", "carts"),
    [("process-1", {"milk, eggs, jam"}), ("process-1/request-2", {"milk, eggs, jam", "milk, tea"})],
)
def test_concurrent_requests_lose_a_write_unless_each_has_its_own_writer_name(tea_writer, carts):
    lesson = run_cells("07", "x-07-3")
    milk = lesson.write([], "process-1", "milk")
    eggs = lesson.write([milk], "process-1", "milk, eggs")
    tea = lesson.write([milk], tea_writer, "milk, tea")
    jam = lesson.write([eggs], "process-1", "milk, eggs, jam")
    assert {cart for _, cart in lesson.merge(lesson.merge([eggs], [tea]), [jam])} == carts


def test_two_clients_of_a_linearizable_register_both_claim_one_name():
    lesson = run_cells("07", "messages", "voter", "x-07-2", Node=Node, message=message)
    read = lesson.Read("username")
    claims = {name: lesson.Write("username", name) for name in ("ann", "bob")}

    class Claimant(Node):
        has_claimed = False

        async def on_start(self, ctx):
            response = await ctx.rpc("n1", read)
            if response.value is None:
                await ctx.rpc("n1", claims[ctx.me])
                self.has_claimed = True

    world = World(lesson.Register, nodes=3, seed=1, clients={"ann": Claimant, "bob": Claimant})
    world.run(until_s=5)
    assert world["ann"].has_claimed and world["bob"].has_claimed
