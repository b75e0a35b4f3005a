"""A group that lags confirms a shard that it did not install.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.roll_forward")
Controller = base.Controller
Router = base.Router


class ShardStore(base.ShardStore):
    def do_install(self, number, shard, state):
        super().do_install(number, shard, state)
        return True


class Server(base.Server):
    def create_state_machine(self, group):
        return ShardStore(group)


class Agent(base.Agent):
    """Pause before each push, so that the mistake shows only if the new owner really lags, whatever the seed."""

    def prepare(self, ctx):
        super().prepare(ctx)
        self.sleep = ctx.sleep

    async def push(self, *arguments):
        await self.sleep(0.4)
        await super().push(*arguments)
