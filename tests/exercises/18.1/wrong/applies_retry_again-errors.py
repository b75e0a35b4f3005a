"""Does not remember rejected commands, so a late duplicate of one can succeed."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")


class Configurations(base.ShardController):
    def apply(self, command):
        self.results = {name: result for name, result in self.results.items() if "error" not in result}
        return super().apply(command)


class Controller(base.Controller):
    def create_state_machine(self, group):
        return Configurations()
