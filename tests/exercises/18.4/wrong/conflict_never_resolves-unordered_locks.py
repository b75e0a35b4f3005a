"""Shards are locked in the order of the operations.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.agent_chain")
Controller = base.Controller


def lock_order(operations):
    return list(dict.fromkeys(base.shard_of(operation[1]) for operation in operations))


class ShardStore(base.ShardStore):
    def do_enter(self, shard, request):
        state = self.shards.get(shard)
        if not state or state["lock"] or request[1] <= state["sessions"].get(request[0], [0])[0]:
            return super().do_enter(shard, request)
        state["lock"] = request
        return self.do_finish(shard, request, {}) if int(shard) == lock_order(request[2])[-1] else ["entered"]


class Server(base.Server):
    def create_state_machine(self, group):
        return ShardStore(group)


class Agent(base.Agent):
    async def forward(self, ctx, shard, request):
        order = lock_order(request[2])
        if results := await self.follow(ctx, order[order.index(int(shard)) + 1], request):
            await self.ask(self.group, ["finish", shard, request, results])


class Router(base.Router):
    async def follow(self, ctx, shard, request):
        return await super().follow(ctx, lock_order(request[2])[0], request)
