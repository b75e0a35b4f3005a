"""Prepared transactions are dropped when a shard moves.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.pull_and_records")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class ShardStore(base.ShardStore):
    def do_install(self, move, state):
        super().do_install(move, {**state, "prepared": {}})


class Server(base.Server):
    def create_state_machine(self, group):
        return ShardStore(group)
