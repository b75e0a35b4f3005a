"""Stops confirming a shard once it has moved on to a later configuration."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def apply_install(self, number, shard, state):
        return super().apply_install(number, shard, state) and number == self.config["number"]


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
