"""Answers reads for a shard that it has been assigned but has not received.

Dgraph's destination group was reported to serve read-only transactions before it had received a moved tablet.

Reported in: https://github.com/dgraph-io/dgraph/pull/4496
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


class Store(base.ShardStore):
    def apply_execute(self, shard, request):
        if shard in self.incoming and request["operations"][0][0] == "read":
            return {"status": "ok", "results": [[]]}
        return super().apply_execute(shard, request)


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
