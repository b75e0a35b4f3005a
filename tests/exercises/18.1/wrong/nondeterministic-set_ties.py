"""Ties are broken in the order of a set.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.pull_and_records")


class ShardController(base.ShardController):
    def balance(self, shards, groups):
        return super().balance(shards, set(groups))


class Controller(base.Controller):
    def create_state_machine(self, group):
        return ShardController()
