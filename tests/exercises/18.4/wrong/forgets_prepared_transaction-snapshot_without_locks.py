"""The snapshot omits the locks.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.roll_forward")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class ShardStore(base.ShardStore):
    def snapshot(self):
        state = super().snapshot()
        for shard in state["shards"].values():
            shard["lock"] = None
        return state


class Server(base.Server):
    def create_state_machine(self, group):
        return ShardStore(group)
