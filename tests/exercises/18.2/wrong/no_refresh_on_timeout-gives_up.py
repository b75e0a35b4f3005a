"""The router refreshes only after a rejection.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.roll_forward")
Controller = base.Controller
Server = base.Server
Agent = base.Agent


class Router(base.Router):
    async def ask(self, group, command, read_only=False):
        # A timeout ends the attempt before the router gets to refresh its configuration.
        if group == base.CONTROLLER:
            return await super().ask(group, command, read_only)
        return await self.groups.submit(group, command)
