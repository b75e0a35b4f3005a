"""Moves a shard to a group that has not joined."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")


class Configurations(base.ShardController):
    def move(self, config, shard, group):
        return super().move({**config, "groups": sorted({*config["groups"], group})}, shard, group)


class Controller(base.Controller):
    def create_state_machine(self, group):
        return Configurations()
