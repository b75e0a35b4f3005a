"""Rebalances after a move as well."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")


class Machine(base.ShardController):
    def add_config(self, groups, owners):
        return super().add_config(groups, self.rebalance(owners, groups))


class Controller(base.Controller):
    def create_state_machine(self, group):
        return Machine()
