"""A lock blocks single-key requests for every shard of its group."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def is_blocked(self, state, request):
        has_lock = any(other["locks"] for other in self.serving.values())
        return super().is_blocked(state, request) or (has_lock and len(request["operations"]) == 1)


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
