"""Queries the controller before every attempt."""

import importlib

from labsupport.lessons.l18_sharded_store.contract import CONTROLLER

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Server = base.Server
Agent = base.Agent


class Router(base.Router):
    async def try_owner(self, step, shard, request):
        try:
            self.config = await self.groups.submit(CONTROLLER, ["query", None], read_only=True)
        except TimeoutError:
            return {"status": "timeout"}
        return await super().try_owner(step, shard, request)
