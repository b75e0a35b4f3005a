"""Installs any copy of a shard that it is waiting for, even one from an earlier migration."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def apply_install(self, number, shard, state):
        return super().apply_install(max(number, self.config["number"]), shard, state)


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
