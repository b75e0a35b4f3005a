"""Moves one shard at a time from the fullest group to the emptiest one, and rebuilds its state from the commands.

It implements only the first milestone.
"""

import copy

from labsupport.lessons.l18_sharded_store.contract import NUM_SHARDS
from labsupport.lessons.l18_sharded_store.groups import GroupMember
from labsupport.lessons.l18_sharded_store.supplied_raft import SuppliedRaft


def balance(owners, groups):
    def load(group):
        return owners.count(group)

    for shard in range(NUM_SHARDS):
        if owners[shard] not in groups:
            owners[shard] = min(groups, key=load)
    while load(max(groups, key=load)) - load(min(groups, key=load)) > 1:
        owners[owners.index(max(groups, key=load))] = min(groups, key=load)


class Configurations:
    def __init__(self):
        self.restore([])

    def apply(self, command):
        if command[0] == "query":
            latest = len(self.configs) - 1
            return self.configs[latest if command[1] is None else min(command[1], latest)]
        if command[1] not in self.results:
            self.commands.append(copy.deepcopy(command))
            self.results[command[1]] = self.change(command)
        return self.results[command[1]]

    def change(self, command):
        groups = set(self.configs[-1]["groups"])
        owners = list(self.configs[-1]["shards"])
        match command:
            case ["join", _, joining] if groups.isdisjoint(joining):
                groups |= set(joining)
                balance(owners, sorted(groups))
            case ["leave", _, leaving] if set(leaving) < groups:
                groups -= set(leaving)
                balance(owners, sorted(groups))
            case ["move", _, shard, group] if group in groups and 0 <= shard < NUM_SHARDS:
                owners[shard] = group
            case _:
                return {"error": "invalid command"}
        self.configs.append({"number": len(self.configs), "groups": sorted(groups), "shards": owners})
        return self.configs[-1]

    def snapshot(self):
        return copy.deepcopy(self.commands)

    def restore(self, state):
        self.commands = []
        self.configs = [{"number": 0, "groups": [], "shards": [None] * NUM_SHARDS}]
        self.results = {}
        for command in state:
            self.apply(command)


class Controller(GroupMember, SuppliedRaft):
    def create_state_machine(self, group):
        return Configurations()
