"""Moves a shard from the fullest group to the emptiest even if their counts differ by only one.

Akka's cluster sharding, with a rebalance threshold of 1, was reported to rebalance an assignment such as 1, 1 and 0
shards, which no move can improve.

Reported in: https://github.com/akka/akka-core/issues/26012
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")


class Configurations(base.ShardController):
    def rebalance(self, owners, groups):
        balanced = super().rebalance(owners, groups)
        fullest = max(groups, key=balanced.count)
        emptiest = min(groups, key=balanced.count)
        if balanced.count(fullest) - balanced.count(emptiest) >= 1:
            balanced[balanced.index(fullest)] = emptiest
        return balanced


class Controller(base.Controller):
    def create_state_machine(self, group):
        return Configurations()
