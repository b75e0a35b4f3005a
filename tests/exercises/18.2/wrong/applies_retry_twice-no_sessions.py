"""Retries are applied again.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.roll_forward")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class ShardStore(base.ShardStore):
    def do_step(self, shard, request, commit):
        if shard in self.shards:
            self.shards[shard]["sessions"].clear()
        return super().do_step(shard, request, commit)


class Server(base.Server):
    def create_state_machine(self, group):
        return ShardStore(group)
