"""Handles one request at a time in the router, and retries it until it succeeds."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Server = base.Server
Agent = base.Agent


class Router(base.Router):
    is_busy = False

    async def run(self, request, ctx):
        if self.is_busy:
            return None
        self.is_busy = True
        while (results := await super().run(request, ctx)) is None:
            pass
        self.is_busy = False
        return results
