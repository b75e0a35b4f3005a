"""The owners in configuration 0 are empty strings."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")


class Machine(base.ShardController):
    def __init__(self):
        super().__init__()
        self.configs[0]["shards"] = [""] * base.NUM_SHARDS


class Controller(base.Controller):
    def create_state_machine(self, group):
        return Machine()
