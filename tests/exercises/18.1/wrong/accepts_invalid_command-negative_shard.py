"""A move accepts a negative shard.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.delayed_handoff")


class ShardController(base.ShardController):
    def change(self, command):
        if command[0] == "move" and command[2] < 0:
            command = ["move", command[1], command[2] + base.NUM_SHARDS, command[3]]
        return super().change(command)


class Controller(base.Controller):
    def create_state_machine(self, group):
        return ShardController()
