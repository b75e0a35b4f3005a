"""Executing a request releases all locks of its shard."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def apply_execute(self, shard, request):
        if self.response_without_effect(shard, request) is None:
            self.serving[str(shard)]["locks"].clear()
        return super().apply_execute(shard, request)


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
