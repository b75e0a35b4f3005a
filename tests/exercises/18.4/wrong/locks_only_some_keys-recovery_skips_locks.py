"""Rolls a transaction forward without taking its remaining locks, as if one old lock proved that all were held.

That is true with two shards, because the last shard needs no lock.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Server = base.Server
Router = base.Router


class Agent(base.Agent):
    def plan(self, request):
        return [(step, shard) for step, shard in super().plan(request) if step == "execute"]
