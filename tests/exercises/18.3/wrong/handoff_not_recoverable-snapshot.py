"""Leaves the outgoing shards out of its snapshot."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def snapshot(self):
        return {**super().snapshot(), "outgoing": []}


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
