"""Gives every group the rounded-down share, and leaves the remaining shards unassigned."""

import importlib

from labsupport.lessons.l18_sharded_store.contract import NUM_SHARDS

base = importlib.import_module("tests.exercises.18.right.ordered_locks")


class Configurations(base.ShardController):
    def rebalance(self, owners, groups):
        balanced = super().rebalance(owners, groups)
        for group in groups:
            if balanced.count(group) > NUM_SHARDS // len(groups):
                balanced[balanced.index(group)] = None
        return balanced


class Controller(base.Controller):
    def create_state_machine(self, group):
        return Configurations()
