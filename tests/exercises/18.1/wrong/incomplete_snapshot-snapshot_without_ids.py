"""The snapshot omits the request IDs.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.roll_forward")


class ShardController(base.ShardController):
    def snapshot(self):
        return {**super().snapshot(), "answers": {}}


class Controller(base.Controller):
    def create_state_machine(self, group):
        return ShardController()
