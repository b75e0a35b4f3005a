"""An error is not remembered, so its retry can succeed.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.roll_forward")


class ShardController(base.ShardController):
    def once(self, request_id, groups, shards, valid):
        if request_id not in self.answers and not valid:
            return {"error": "invalid"}
        return super().once(request_id, groups, shards, valid)


class Controller(base.Controller):
    def create_state_machine(self, group):
        return ShardController()
