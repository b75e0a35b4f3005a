"""Commits on one shard after another, without a prepare phase.

In its default transaction mode, Vitess was reported to be able to commit on one shard and then fail on the next, which
breaks atomicity.

Reported in: https://github.com/vitessio/vitess/pull/14848
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Server = base.Server
Agent = base.Agent


class Router(base.Router):
    def plan(self, request):
        return [(step, shard) for step, shard in super().plan(request) if step == "execute"]
