"""Locks only the first shard of a transaction, which is enough unless there are three."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Server = base.Server


class LocksFirstShard:
    def plan(self, request):
        steps = super().plan(request)
        return steps[:1] + [(step, shard) for step, shard in steps[1:] if step != "lock"]


class Agent(LocksFirstShard, base.Agent):
    pass


class Router(LocksFirstShard, base.Router):
    pass
