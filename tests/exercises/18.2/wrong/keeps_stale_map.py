"""Keeps its cached configuration when a group rejects a request as misrouted.

The slot cache of phpredis was reported not to update after MOVED redirections, so that it kept requesting migrated keys
from the wrong node.

Reported in: https://github.com/phpredis/phpredis/issues/1693
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Server = base.Server
Agent = base.Agent


class Router(base.Router):
    async def refresh(self, reason):
        if reason != "wrong group":
            await super().refresh(reason)
