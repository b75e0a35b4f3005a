"""An agent aborts an old prepared transaction without asking the coordinator.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.delayed_handoff")
Controller = base.Controller
Server = base.Server
Router = base.Router


class Agent(base.Agent):
    async def recover(self, attempt, coordinator):
        await self.ask(self.group, ["decide", attempt, None])
