"""Keeps no sessions, although the router retries a write whose outcome is unknown.

CockroachDB's one-phase transactions were reported to be applied twice when they were retried after a network error that
left their outcome ambiguous.

Reported in: https://github.com/cockroachdb/cockroach/issues/10023
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def apply_execute(self, shard, request):
        response = super().apply_execute(shard, request)
        for state in self.serving.values():
            state["sessions"].clear()
        return response


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
