"""Does not refresh the configuration when a step of a transaction times out."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Server = base.Server
Agent = base.Agent


class Router(base.Router):
    async def try_owner(self, step, shard, request):
        response = await super().try_owner(step, shard, request)
        if response["status"] == "timeout" and len(request["operations"]) > 1:
            return {"status": "locked"}
        return response
