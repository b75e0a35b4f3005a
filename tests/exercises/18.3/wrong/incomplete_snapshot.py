"""Restores the sessions that arrived with a shard instead of the shard's current sessions.

After a restart, a YugabyteDB tablet was reported to copy its parent's frozen record of retryable requests instead of
restoring its own, so that a retry of a later write executed twice.

Reported in: https://github.com/yugabyte/yugabyte-db/issues/32697
"""

import copy
import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def apply_install(self, number, shard, state):
        return super().apply_install(number, shard, {**state, "inherited": copy.deepcopy(state["sessions"])})

    def restore(self, state):
        super().restore(state)
        for shard in self.serving.values():
            shard["sessions"] = copy.deepcopy(shard.get("inherited", shard["sessions"]))


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
