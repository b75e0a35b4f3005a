"""Stops rebalancing as soon as the difference between the groups is below a threshold of three shards."""

import importlib

from labsupport.lessons.l18_sharded_store.contract import NUM_SHARDS

base = importlib.import_module("tests.exercises.18.right.ordered_locks")


class Configurations(base.ShardController):
    def rebalance(self, owners, groups):
        owners = list(owners)
        for shard in range(NUM_SHARDS):
            if owners[shard] not in groups:
                owners[shard] = min(groups, key=owners.count)
        while max(map(owners.count, groups)) - min(map(owners.count, groups)) >= 3:
            owners[owners.index(max(groups, key=owners.count))] = min(groups, key=owners.count)
        return owners


class Controller(base.Controller):
    def create_state_machine(self, group):
        return Configurations()
