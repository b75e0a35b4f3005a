"""Leaves the decisions out of its snapshot."""

import importlib

base = importlib.import_module("tests.exercises.18.right.two_phase_commit")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.Store):
    def snapshot(self):
        return {**super().snapshot(), "decisions": {}}


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
