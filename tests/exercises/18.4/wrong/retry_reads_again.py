"""Answers a retried transaction with the current values of the keys that it read."""

import importlib

from labsupport.lessons.l18_sharded_store.contract import shard_of

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def response_without_effect(self, shard, request):
        response = super().response_without_effect(shard, request)
        if response and "results" in response:
            data = self.serving[str(shard)]["data"]
            response["results"] = [
                data.get(key, []) if kind == "read" and shard_of(key) == shard else None
                for kind, key, *_ in request["operations"]
            ]
        return response


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
