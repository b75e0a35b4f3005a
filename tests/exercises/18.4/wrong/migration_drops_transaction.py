"""Hands a shard over while a transaction is prepared on it, and still lets that transaction commit.

Dgraph was reported to lose inserts because a pending transaction could commit after a predicate move had started.

Reported in: https://github.com/dgraph-io/dgraph/pull/2392
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.two_phase_commit")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.Store):
    def must_drain(self):
        return False


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
