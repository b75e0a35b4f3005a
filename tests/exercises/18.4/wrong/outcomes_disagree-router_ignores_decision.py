"""The router commits the others even if the record says abort.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.pull_and_records")
Controller = base.Controller
Server = base.Server
Agent = base.Agent


class Router(base.Router):
    async def at_shard(self, ctx, shard, name, *arguments):
        answer = await super().at_shard(ctx, shard, name, *arguments)
        return ["decided", arguments[1]] if name == "decide" else answer
