"""Locks only the first key that a transaction uses in each shard."""

import importlib

from labsupport.lessons.l18_sharded_store.contract import shard_of

base = importlib.import_module("tests.exercises.18.right.ordered_locks")
Controller = base.Controller
Agent = base.Agent
Router = base.Router


def first_key_of_each_shard(request):
    return set({shard_of(operation[1]): operation[1] for operation in reversed(request["operations"])}.values())


class Store(base.ShardStore):
    def is_blocked(self, state, request):
        holders = [holder for client, holder in state["locks"].items() if client != request["client"]]
        return any(first_key_of_each_shard(holder) & base.keys_of(request) for holder in holders)


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)
