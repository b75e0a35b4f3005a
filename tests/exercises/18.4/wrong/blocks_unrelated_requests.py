"""Stores every decision in the group g1, even if it is not a participant."""

import importlib

base = importlib.import_module("tests.exercises.18.right.two_phase_commit")
Controller = base.Controller
Server = base.Server


class Router(base.Router):
    async def decide(self, attempt, decision, home, ctx):
        return await super().decide(attempt, decision, "g1", ctx)


class Agent(base.Agent):
    async def resolve(self, attempt, home):
        await super().resolve(attempt, "g1")
