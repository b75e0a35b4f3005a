"""Deletes an outgoing shard without comparing the configuration number."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def apply_delete(self, number, shard):
        self.outgoing = [move for move in self.outgoing if move["shard"] != shard]


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
