"""Executes a single-key append even if the key is locked."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def is_blocked(self, state, request):
        is_single_append = [operation[0] for operation in request["operations"]] == ["append"]
        return not is_single_append and super().is_blocked(state, request)


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
