"""Serves a single-key read even if the key is locked."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def is_blocked(self, state, request):
        is_single_read = [operation[0] for operation in request["operations"]] == ["read"]
        return not is_single_read and super().is_blocked(state, request)


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
