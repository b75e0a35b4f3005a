"""Trusts the router, and executes a request for any shard."""

import importlib

base = importlib.import_module("tests.exercises.18.right.two_phase_commit")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.Store):
    def owns(self, key):
        return True


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
