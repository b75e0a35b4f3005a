"""The larger shares go to the first names, not to the groups that have most.

Model-written from the notebook alone.
"""

import importlib

base = importlib.import_module("tests.exercises.18.right.roll_forward")


class ShardController(base.ShardController):
    def balance(self, shards, groups):
        share, extra = divmod(len(shards), len(groups))
        seats = [group for rank, group in enumerate(groups) for _ in range(share + (rank < extra))]
        for shard, owner in enumerate(shards):
            if owner in seats:
                seats.remove(owner)
            else:
                shards[shard] = None
        return [owner or seats.pop() for owner in shards]


class Controller(base.Controller):
    def create_state_machine(self, group):
        return ShardController()
