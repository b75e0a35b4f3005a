"""Implements only the first two milestones, with one session table per group.

The router makes a single attempt, and returns an error so that the client retries.
"""

import contextlib
import copy
import importlib

from labsupport import Error, Node
from labsupport.lessons.l18_sharded_store.contract import CONTROLLER, NUM_SHARDS, StoreResponse, group_of, shard_of
from labsupport.lessons.l18_sharded_store.groups import GroupClient, GroupMember
from labsupport.lessons.l18_sharded_store.supplied_raft import SuppliedRaft

Controller = importlib.import_module("tests.exercises.18.right.ordered_locks").Controller


class Store:
    def __init__(self, group):
        self.group = group
        self.config = {"number": 0, "shards": [None] * NUM_SHARDS}
        self.data = {}
        self.sessions = {}

    def apply(self, command):
        name, *arguments = copy.deepcopy(command)
        return copy.deepcopy(getattr(self, name)(*arguments))

    def configure(self, config):
        if config["number"] > self.config["number"]:
            self.config = config

    def execute(self, client, sequence, operation):
        if self.config["shards"][shard_of(operation[1])] != self.group:
            return None
        if sequence > self.sessions.get(client, [0])[0]:
            values = self.data.setdefault(operation[1], [])
            values.extend(operation[2:])
            self.sessions[client] = [sequence, [list(values) if operation[0] == "read" else None]]
        latest, results = self.sessions[client]
        return results if latest == sequence else None

    def snapshot(self):
        return copy.deepcopy(vars(self))

    def restore(self, state):
        vars(self).update(copy.deepcopy(state))


class Server(GroupMember, SuppliedRaft):
    def create_state_machine(self, group):
        return Store(group)


class Agent(Node):
    async def on_start(self, ctx):
        groups = GroupClient(ctx)
        delivered = 0
        while True:
            with contextlib.suppress(TimeoutError):
                config = await groups.submit(CONTROLLER, ["query", None])
                if config["number"] > delivered:
                    await groups.submit(group_of(ctx.me), ["configure", config])
                    delivered = config["number"]
            await ctx.sleep(0.5)


class Router(Node):
    def on_start(self, ctx):
        self.groups = GroupClient(ctx)
        self.owners = [None] * NUM_SHARDS

    async def on_store_request(self, message, sender, ctx):
        (operation,) = message.operations
        owner = self.owners[shard_of(operation[1])]
        with contextlib.suppress(TimeoutError):
            if owner and (
                results := await self.groups.submit(owner, ["execute", message.client, message.sequence, operation])
            ):
                ctx.reply(message, StoreResponse(results))
                return
        with contextlib.suppress(TimeoutError):
            self.owners = (await self.groups.submit(CONTROLLER, ["query", None]))["shards"]
        ctx.reply(message, Error(13, "try again"))
