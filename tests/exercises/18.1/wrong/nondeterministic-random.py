"""Breaks ties between equally full groups at random."""

import importlib
import random

base = importlib.import_module("tests.exercises.18.right.ordered_locks")


class Configurations(base.ShardController):
    def rank(self, owners, groups):
        return sorted(groups, key=lambda group: (-owners.count(group), random.random()))


class Controller(base.Controller):
    def create_state_machine(self, group):
        return Configurations()
