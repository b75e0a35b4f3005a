"""A duplicate of an obsolete request releases the lock of its client's current transaction."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def response_without_effect(self, shard, request):
        response = super().response_without_effect(shard, request)
        if response == {"status": "obsolete"}:
            self.serving[str(shard)]["locks"].pop(request["client"], None)
        return response


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
