"""Only the agent remembers that the old owner must be told to delete, and it tries once.

Model-written from the notebook alone.
"""

import contextlib
import importlib

base = importlib.import_module("tests.exercises.18.right.pull_and_records")
Controller = base.Controller
Router = base.Router


class ShardStore(base.ShardStore):
    def do_install(self, move, state):
        super().do_install(move, state)
        self.receipts.clear()


class Server(base.Server):
    def create_state_machine(self, group):
        return ShardStore(group)


class Agent(base.Agent):
    async def pull(self, move, source):
        if state := await self.ask(source, ["fetch", move], read_only=True):
            with contextlib.suppress(TimeoutError):
                await self.groups.submit(self.group, ["install", move, state])
                await self.ask(source, ["delete", move])
