"""Confirms a shard that it did not install, so the old owner deletes the only copy.

Garnet's migration target was reported to reply OK although it had not applied a record, for example because it was not
importing the slot. The source then deleted the key.

Reported in: https://github.com/microsoft/garnet/issues/1912
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def apply_install(self, number, shard, state):
        super().apply_install(number, shard, state)
        return True


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
