"""Overwrites the group's sessions with those that arrive with a shard."""

import importlib

base = importlib.import_module("tests.exercises.18.right.two_phase_commit")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.Store):
    def merge_sessions(self, sessions):
        self.sessions.update(sessions)


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
