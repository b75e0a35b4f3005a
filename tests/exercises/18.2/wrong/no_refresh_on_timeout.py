"""Refreshes its configuration after a rejection, but not when the owner is unreachable.

Lettuce, a Redis Cluster client, was reported to keep sending requests to a host that had been shut down, without
refreshing its topology.

Reported in: https://github.com/redis/lettuce/issues/1857
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Server = base.Server
Agent = base.Agent


class Router(base.Router):
    async def refresh(self, reason):
        if reason != "timeout":
            await super().refresh(reason)
