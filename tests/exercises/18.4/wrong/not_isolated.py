"""Records each transaction for recovery, but lets other transactions use its keys."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def is_blocked(self, state, request):
        return False


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
