"""Grants a lock to a transaction that has already been executed on the shard."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def apply_lock(self, shard, request):
        response = super().apply_lock(shard, request)
        if "results" in response:
            self.serving[str(shard)]["locks"][request["client"]] = request
        return response


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
