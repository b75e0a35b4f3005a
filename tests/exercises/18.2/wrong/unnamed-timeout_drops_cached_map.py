"""Discards the cached configuration after a timeout, before it has a new one."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Server = base.Server
Agent = base.Agent


class Router(base.Router):
    async def refresh(self, reason):
        if reason == "timeout":
            self.config = base.initial_config()
        await super().refresh(reason)
