"""Only the latest request of a client counts as a duplicate.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.roll_forward")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class ShardStore(base.ShardStore):
    def do_step(self, shard, request, commit):
        if super().do_step(shard, request, commit) == ["old"]:
            del self.shards[shard]["sessions"][request[0]]
        return super().do_step(shard, request, commit)


class Server(base.Server):
    def create_state_machine(self, group):
        return ShardStore(group)
