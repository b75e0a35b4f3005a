"""A leave is accepted if any of its groups is known.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.roll_forward")


class ShardController(base.ShardController):
    def do_leave(self, request_id, names):
        known = [name for name in names if name in self.configs[-1]["groups"]]
        return super().do_leave(request_id, known or names)


class Controller(base.Controller):
    def create_state_machine(self, group):
        return ShardController()
