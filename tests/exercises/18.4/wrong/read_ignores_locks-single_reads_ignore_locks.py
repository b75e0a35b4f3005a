"""A single read ignores locks.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.pull_and_records")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class ShardStore(base.ShardStore):
    def do_execute(self, shard, client, sequence, operations):
        response = super().do_execute(shard, client, sequence, operations)
        if response == ["locked"] and [operation[0] for operation in operations] == ["read"]:
            return ["done", base.run(self.shards[shard]["data"], operations)]
        return response


class Server(base.Server):
    def create_state_machine(self, group):
        return ShardStore(group)
