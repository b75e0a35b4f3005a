"""Query 0 is treated like None.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.roll_forward")


class ShardController(base.ShardController):
    def do_query(self, number):
        return super().do_query(number or None)


class Controller(base.Controller):
    def create_state_machine(self, group):
        return ShardController()
