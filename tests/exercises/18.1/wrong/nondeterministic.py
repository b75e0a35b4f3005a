"""Breaks ties between equally full groups by the iteration order of a set.

Elasticsearch's shard balancing was reported to give different results across runs when weights were identical, because
it depended on the iteration order of a hash map.

Reported in: https://github.com/elastic/elasticsearch/pull/4866
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")


class Configurations(base.ShardController):
    def rank(self, owners, groups):
        return sorted(set(groups), key=lambda group: -owners.count(group))


class Controller(base.Controller):
    def create_state_machine(self, group):
        return Configurations()
