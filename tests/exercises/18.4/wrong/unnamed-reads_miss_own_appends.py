"""Every read of a transaction returns the list from before the transaction."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def apply_execute(self, shard, request):
        if response := self.response_without_effect(shard, request):
            return response
        before = {key: list(values) for key, values in self.serving[str(shard)]["data"].items()}
        response = super().apply_execute(shard, request)
        for index, (_, key, *_) in enumerate(request["operations"]):
            if response["results"][index] is not None:
                response["results"][index] = before.get(key, [])
        return response


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
