"""Moves a shard's data without its sessions.

MongoDB's resharding was reported to skip the session records of some retryable writes, which could then execute a
second time on the recipients.

Reported in: https://jira.mongodb.org/browse/SERVER-54626
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def freeze(self, shard):
        return {**super().freeze(shard), "sessions": {}}


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
