"""Gives the larger targets to the first groups in the alphabet instead of the fullest ones."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")


class Configurations(base.ShardController):
    def rank(self, owners, groups):
        return sorted(groups)


class Controller(base.Controller):
    def create_state_machine(self, group):
        return Configurations()
