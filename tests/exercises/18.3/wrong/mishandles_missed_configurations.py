"""Jumps to the latest configuration."""

import contextlib
import importlib

from labsupport.lessons.l18_sharded_store.contract import CONTROLLER

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Router = base.Router


class Store(base.ShardStore):
    def apply_adopt(self, config):
        if config["number"] > self.config["number"] and not self.incoming:
            self.switch_to(config)


class Agent(base.Agent):
    async def adopt_next(self, number):
        with contextlib.suppress(TimeoutError):
            config = await self.groups.submit(CONTROLLER, ["query", None if number else 1], read_only=True)
            if config["number"] > number:
                await self.groups.submit(self.group, ["adopt", config])


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
