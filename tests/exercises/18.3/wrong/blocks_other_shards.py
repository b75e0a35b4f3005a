"""Rejects all requests while any shard is incoming."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def response_without_effect(self, shard, request):
        return {"status": "wrong group"} if self.incoming else super().response_without_effect(shard, request)


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
