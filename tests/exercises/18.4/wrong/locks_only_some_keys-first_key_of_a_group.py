"""Locks only the first key that a transaction uses in each group."""

import importlib

base = importlib.import_module("tests.exercises.18.right.two_phase_commit")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.Store):
    def locked_keys(self, entry):
        return super().locked_keys(entry)[:1]


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
