"""Deletes a frozen shard when the new owner fetches it, although the response can be lost."""

import importlib

base = importlib.import_module("tests.exercises.18.right.two_phase_commit")
Controller = base.Controller
Router = base.Router


class Store(base.Store):
    def fetch(self, number, shard):
        return self.frozen.pop(f"{number}/{shard}", None)


class Agent(base.Agent):
    async def pull(self, number, shard, old):
        if part := await self.groups.submit(old, ["fetch", number, shard]):
            await self.groups.submit(self.group, ["install", number, shard, part])


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
