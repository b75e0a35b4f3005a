"""Sends a request to the owner None if no group has joined yet."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Server = base.Server
Agent = base.Agent


class Router(base.Router):
    async def try_owner(self, step, shard, request):
        await self.refresh("first")
        try:
            return await self.groups.submit(self.config["shards"][shard], [step, shard, request])
        except TimeoutError:
            return {"status": "timeout"}
