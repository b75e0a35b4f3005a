"""Deals all shards out again after every change, whoever owns them."""

import importlib

from labsupport.lessons.l18_sharded_store.contract import NUM_SHARDS

base = importlib.import_module("tests.exercises.18.right.ordered_locks")


class Configurations(base.ShardController):
    def rebalance(self, owners, groups):
        return [groups[shard % len(groups)] for shard in range(NUM_SHARDS)]


class Controller(base.Controller):
    def create_state_machine(self, group):
        return Configurations()
