"""Never releases a lock. No lock is taken late, so duplicates are not to blame."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def apply_execute(self, shard, request):
        state = self.serving.get(str(shard), {"locks": {}})
        locks = dict(state["locks"])
        response = super().apply_execute(shard, request)
        state["locks"] = locks
        return response


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
