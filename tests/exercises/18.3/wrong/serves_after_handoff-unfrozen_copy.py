"""Lets the new owner copy a shard from an old owner that does not know of the move yet."""

import importlib

from labsupport.lessons.l18_sharded_store.contract import shard_of

base = importlib.import_module("tests.exercises.18.right.two_phase_commit")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.Store):
    def fetch(self, number, shard):
        if number <= self.config["number"]:
            return super().fetch(number, shard)
        data = {key: values for key, values in self.data.items() if shard_of(key) == int(shard)}
        return {"data": data, "sessions": self.sessions}


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
