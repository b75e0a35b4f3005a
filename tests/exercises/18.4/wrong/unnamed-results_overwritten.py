"""Locks correctly, but one shard's empty placeholder replaces another shard's result."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def apply_execute(self, shard, request):
        response = super().apply_execute(shard, request)
        for index, (kind, key, *_) in enumerate(request["operations"]):
            if "results" in response and kind == "read" and base.shard_of(key) != shard:
                response["results"][index] = []
        return response


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
