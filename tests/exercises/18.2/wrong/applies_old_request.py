"""Recognizes only a duplicate of the client's latest request."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def response_without_effect(self, shard, request):
        response = super().response_without_effect(shard, request)
        return None if response == {"status": "obsolete"} else response


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
