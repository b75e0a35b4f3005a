"""The snapshot omits the sessions.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.delayed_handoff")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class ShardStore(base.ShardStore):
    def snapshot(self):
        return {**super().snapshot(), "sessions": {}}


class Server(base.Server):
    def create_state_machine(self, group):
        return ShardStore(group)
