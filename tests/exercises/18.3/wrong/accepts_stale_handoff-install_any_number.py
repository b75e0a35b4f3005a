"""An install from an earlier move is accepted while the shard is awaited.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.roll_forward")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class ShardStore(base.ShardStore):
    def do_install(self, number, shard, state):
        return super().do_install(max(number, self.config["number"]), shard, state)


class Server(base.Server):
    def create_state_machine(self, group):
        return ShardStore(group)
