"""Implements only the first three milestones: its router accepts one operation per request, and it never locks."""

import importlib

base = importlib.import_module("tests.exercises.18.right.two_phase_commit")
Controller = base.Controller
Server = base.Server
Agent = base.Agent


class Router(base.Router):
    async def attempt(self, message, ctx):
        if len(message.operations) > 1:
            raise NotImplementedError("transactions")
        return await super().attempt(message, ctx)
