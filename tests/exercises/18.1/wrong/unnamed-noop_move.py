"""A move to the current owner creates no configuration.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.delayed_handoff")


class ShardController(base.ShardController):
    def change(self, command):
        latest = self.configs[-1]
        if command[0] == "move" and tuple(command[2:]) in enumerate(latest["shards"]):
            return latest
        return super().change(command)


class Controller(base.Controller):
    def create_state_machine(self, group):
        return ShardController()
