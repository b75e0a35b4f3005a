"""Leaves no record of an abort that arrives first, so the transaction's delayed request still succeeds.

TiKV was reported to leave no rollback record when a rollback arrived before the transaction's prewrite, which was then
not rejected.

Reported in: https://github.com/tikv/tikv/issues/1649
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.two_phase_commit")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.Store):
    def decide(self, attempt, decision):
        if not decision["commit"] and attempt not in self.decisions:
            return decision
        return super().decide(attempt, decision)


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
