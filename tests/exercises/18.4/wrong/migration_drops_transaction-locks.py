"""Moves a shard without its locks."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def freeze(self, shard):
        return {**super().freeze(shard), "locks": {}}


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
