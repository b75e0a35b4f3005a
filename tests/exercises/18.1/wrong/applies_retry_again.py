"""Ignores request IDs."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")


class Configurations(base.ShardController):
    def apply(self, command):
        self.results.clear()
        return super().apply(command)


class Controller(base.Controller):
    def create_state_machine(self, group):
        return Configurations()
