"""Keeps accepting appends between taking the final copy of a shard and deleting it.

In a MongoDB chunk migration, a write on the donor was reported to succeed after the recipient had fetched its last
batch of changes.

Reported in: https://jira.mongodb.org/browse/SERVER-26885
"""

import copy
import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def freeze(self, shard):
        return copy.deepcopy(self.serving[str(shard)])

    def apply_delete(self, number, shard):
        if self.config["shards"][shard] != self.group:
            self.serving.pop(str(shard), None)
        super().apply_delete(number, shard)


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
