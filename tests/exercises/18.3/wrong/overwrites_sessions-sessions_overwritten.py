"""Incoming sessions overwrite newer ones.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.delayed_handoff")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class ShardStore(base.ShardStore):
    def do_install(self, number, shard, data, sessions):
        if number == self.config["number"] and shard in self.awaited:
            self.sessions.update(sessions)
        return super().do_install(number, shard, data, sessions)


class Server(base.Server):
    def create_state_machine(self, group):
        return ShardStore(group)
