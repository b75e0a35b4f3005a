"""A group serves nothing while it has shards to hand over.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.agent_chain")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class ShardStore(base.ShardStore):
    def do_enter(self, shard, request):
        return ["elsewhere"] if self.leaving else super().do_enter(shard, request)


class Server(base.Server):
    def create_state_machine(self, group):
        return ShardStore(group)
