"""Records sessions only for requests that stay within one group."""

import copy
import importlib

base = importlib.import_module("tests.exercises.18.right.two_phase_commit")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.Store):
    def finish(self, attempt, decision):
        sessions = copy.deepcopy(self.sessions)
        super().finish(attempt, decision)
        self.sessions = sessions


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
