"""Has no sessions, and skips a value that is already in the list."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def apply_execute(self, shard, request):
        response = super().apply_execute(shard, request)
        if state := self.serving.get(str(shard)):
            state["sessions"].clear()
            state["data"] = {key: list(dict.fromkeys(values)) for key, values in state["data"].items()}
        return response


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
