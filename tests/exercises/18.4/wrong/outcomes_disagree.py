"""Aborts a prepared transaction after a timeout, without asking for the decision."""

import importlib

base = importlib.import_module("tests.exercises.18.right.two_phase_commit")
Controller = base.Controller
Server = base.Server
Router = base.Router


class Agent(base.Agent):
    async def resolve(self, attempt, home):
        await self.groups.submit(self.group, ["finish", attempt, base.ABORT])
