"""Installs a duplicate of the current migration over the shard that it already serves."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def apply_install(self, number, shard, state):
        if number == self.config["number"]:
            self.serving[str(shard)] = state
        return super().apply_install(number, shard, state)


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
