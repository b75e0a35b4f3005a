"""A receipt from an earlier move deletes the frozen shard.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.agent_chain")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class ShardStore(base.ShardStore):
    def do_delete(self, number, shards):
        super().do_delete(max(number, self.config["number"]), shards)


class Server(base.Server):
    def create_state_machine(self, group):
        return ShardStore(group)
