"""Keeps every shard that it has handed over."""

import importlib

base = importlib.import_module("tests.exercises.18.right.two_phase_commit")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.Store):
    def discard(self, name):
        pass


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
