"""Leaves the results of request IDs out of its snapshot."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")


class Configurations(base.ShardController):
    def snapshot(self):
        return {**super().snapshot(), "results": {}}


class Controller(base.Controller):
    def create_state_machine(self, group):
        return Configurations()
