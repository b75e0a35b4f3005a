"""Locks the shards in the order of the request, and waits for them without ever aborting."""

import importlib

from labsupport.lessons.l18_sharded_store.contract import shard_of

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Server = base.Server


class InRequestOrder:
    def plan(self, request):
        shards = list(dict.fromkeys(shard_of(operation[1]) for operation in request["operations"]))
        return [(step, shard) for step in ("lock", "execute") for shard in shards]


class Router(InRequestOrder, base.Router):
    pass


class Agent(InRequestOrder, base.Agent):
    pass
