"""Changes the previous configuration's list of owners in place when it moves a shard."""

import importlib

base = importlib.import_module("tests.exercises.18.right.ordered_locks")


class Configurations(base.ShardController):
    def move(self, config, shard, group):
        result = super().move(config, shard, group)
        if "error" not in result:
            config["shards"][shard] = group
        return result


class Controller(base.Controller):
    def create_state_machine(self, group):
        return Configurations()
