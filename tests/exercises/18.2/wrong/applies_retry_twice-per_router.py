"""Gives each router its own sessions, so a retry at the other router looks new."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Server = base.Server
Agent = base.Agent


class Router(base.Router):
    async def run(self, request, ctx):
        return await super().run({**request, "client": f"{ctx.me}/{request['client']}"}, ctx)
