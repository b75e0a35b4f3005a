"""The router needs the controller for every request.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.roll_forward")
Controller = base.Controller
Server = base.Server
Agent = base.Agent


class Router(base.Router):
    async def execute(self, ctx, request, deadline):
        self.config = await self.groups.submit(base.CONTROLLER, ["query", None], read_only=True)
        return await super().execute(ctx, request, deadline)
