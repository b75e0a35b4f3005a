"""Sessions do not move with the shard.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.roll_forward")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class ShardStore(base.ShardStore):
    def do_install(self, number, shard, state):
        return super().do_install(number, shard, {**state, "sessions": {}})


class Server(base.Server):
    def create_state_machine(self, group):
        return ShardStore(group)
