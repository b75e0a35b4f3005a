"""Locks only the keys that a transaction appends to."""

import importlib

base = importlib.import_module("tests.exercises.18.right.two_phase_commit")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.Store):
    def locked_keys(self, entry):
        return [operation[1] for operation in entry["operations"] if operation[0] == "append"]


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
