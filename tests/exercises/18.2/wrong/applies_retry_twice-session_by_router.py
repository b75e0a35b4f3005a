"""Sessions are kept for each pair of router and client.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.roll_forward")
Controller = base.Controller
Server = base.Server
Agent = base.Agent


class Router(base.Router):
    async def execute(self, ctx, request, deadline):
        return await super().execute(ctx, [ctx.me + request[0], *request[1:]], deadline)
