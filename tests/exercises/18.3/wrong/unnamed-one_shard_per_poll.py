"""Hands over one shard per poll, which takes too long for ten shards."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def apply_status(self):
        return {**super().apply_status(), "outgoing": self.outgoing[:1]}


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
