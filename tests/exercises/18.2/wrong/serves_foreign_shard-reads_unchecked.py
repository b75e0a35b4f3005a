"""Reads skip the ownership check.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.delayed_handoff")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class ShardStore(base.ShardStore):
    def do_execute(self, client, sequence, operations):
        if [operation[0] for operation in operations] == ["read"]:
            return ["done", base.run(self.data, operations)]
        return super().do_execute(client, sequence, operations)


class Server(base.Server):
    def create_state_machine(self, group):
        return ShardStore(group)
