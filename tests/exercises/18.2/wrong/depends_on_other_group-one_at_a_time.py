"""The router serves one request at a time, until it succeeds.

Model-written from the notebook alone.
"""

import contextlib
import importlib

base = importlib.import_module("tests.exercises.18.right.roll_forward")
Controller = base.Controller
Server = base.Server
Agent = base.Agent


class Router(base.Router):
    async def execute(self, ctx, request, deadline):
        while "serving" in self.busy:
            await ctx.sleep(0.05)
        self.busy.add("serving")
        while True:
            with contextlib.suppress(TimeoutError):
                results = await super().execute(ctx, request, deadline)
                self.busy.discard("serving")
                return results
