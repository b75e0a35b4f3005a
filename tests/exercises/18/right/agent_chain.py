"""Agents hand shards to each other in lockstep, and pass a transaction along a chain of shards.

Model-written from the notebook alone.
"""

import contextlib
import copy

from labsupport import Node, message
from labsupport.lessons.l18_sharded_store.contract import CONTROLLER, NUM_SHARDS, StoreResponse, group_of, shard_of
from labsupport.lessons.l18_sharded_store.groups import GroupClient, GroupMember
from labsupport.lessons.l18_sharded_store.supplied_raft import SuppliedRaft

EMPTY = {"number": 0, "groups": [], "shards": [None] * NUM_SHARDS}


class Machine:
    """A state machine whose attributes are JSON values, with one method for each command."""

    def apply(self, command):
        return copy.deepcopy(getattr(self, "do_" + command[0])(*copy.deepcopy(command[1:])))

    def snapshot(self):
        return copy.deepcopy(vars(self))

    def restore(self, state):
        vars(self).update(copy.deepcopy(state))


class ShardController(Machine):
    def __init__(self):
        self.configs = [EMPTY]
        self.answers = {}

    def do_query(self, number):
        if number is None or number >= len(self.configs):
            return self.configs[-1]
        return self.configs[number]

    def once(self, request_id, groups, shards, valid):
        if request_id not in self.answers:
            if valid:
                self.configs.append({"number": len(self.configs), "groups": groups, "shards": shards()})
            self.answers[request_id] = self.configs[-1] if valid else {"error": "invalid"}
        return self.answers[request_id]

    def do_join(self, request_id, names):
        old = self.configs[-1]
        groups = sorted(old["groups"] + names)
        valid = not any(name in old["groups"] for name in names)
        return self.once(request_id, groups, lambda: self.balance(list(old["shards"]), groups), valid)

    def do_leave(self, request_id, names):
        old = self.configs[-1]
        groups = [group for group in old["groups"] if group not in names]
        valid = groups and all(name in old["groups"] for name in names)
        return self.once(request_id, groups, lambda: self.balance(list(old["shards"]), groups), valid)

    def do_move(self, request_id, shard, group):
        old = self.configs[-1]
        valid = shard in range(NUM_SHARDS) and group in old["groups"]
        shards = [group if index == shard else owner for index, owner in enumerate(old["shards"])]
        return self.once(request_id, old["groups"], lambda: shards, valid)

    def balance(self, shards, groups):
        """Deal the shards out in rounds, in which groups first take back what they had."""
        had = {group: [shard for shard in range(NUM_SHARDS) if shards[shard] == group] for group in groups}
        order = sorted(groups, key=lambda group: (len(had[group]), group), reverse=True)
        result, waiting = [None] * NUM_SHARDS, []
        for turn in range(NUM_SHARDS):
            group = order[turn % len(order)]
            if had[group]:
                result[had[group].pop()] = group
            else:
                waiting.append(group)
        return [owner or waiting.pop() for owner in result]


class Controller(GroupMember, SuppliedRaft):
    def create_state_machine(self, group):
        return ShardController()


class Server(GroupMember, SuppliedRaft):
    def create_state_machine(self, group):
        return ShardStore(group)


def run(data, operations):
    results = []
    for operation in operations:
        if operation[0] == "append":
            data.setdefault(operation[1], []).append(operation[2])
            results.append(None)
        else:
            results.append(list(data.get(operation[1], [])))
    return results


def shards_of(operations):
    return sorted({shard_of(operation[1]) for operation in operations})


def part(operations, shard):
    return [operation for operation in operations if shard_of(operation[1]) == shard]


def merge(operations, by_shard):
    remaining = {int(shard): iter(results) for shard, results in by_shard.items()}
    return [next(remaining[shard_of(operation[1])]) for operation in operations]


class Caller(Node):
    """What agents and routers have in common."""

    def prepare(self, ctx):
        self.groups = GroupClient(ctx)
        self.config = EMPTY
        self.busy = set()

    async def ask(self, group, command, read_only=False):
        with contextlib.suppress(TimeoutError):
            return await self.groups.submit(group, command, read_only=read_only)
        return None

    def background(self, ctx, name, function, *arguments):
        async def task():
            await function(*arguments)
            self.busy.discard(name)

        if name not in self.busy:
            self.busy.add(name)
            ctx.spawn(task())

    async def refresh(self):
        config = await self.ask(CONTROLLER, ["query", None], read_only=True)
        if config and config["number"] > self.config["number"]:
            self.config = config

    async def at_shard(self, ctx, shard, name, *arguments):
        """Submit a command to the shard's owner. Raise TimeoutError after a few attempts."""
        for _ in range(6):
            owner = self.config["shards"][shard]
            answer = owner and await self.ask(owner, [name, str(shard), *arguments])
            if answer and answer[0] != "elsewhere":
                return answer
            self.background(ctx, "refresh", self.refresh)
            await ctx.sleep(0.08)
        raise TimeoutError


@message
class Wake:
    pass


@message
class Parcel:
    number: int
    shards: dict


@message
class Receipt:
    number: int
    shards: list


class ShardStore(Machine):
    """Take the next configuration only when all shards have arrived and all have been handed over."""

    def __init__(self, group):
        self.group = group
        self.config = EMPTY
        self.shards = {}
        self.awaited = []
        self.leaving = {}

    def do_status(self):
        locks = {shard: state["lock"] for shard, state in self.shards.items() if state["lock"]}
        return {"config": self.config, "awaited": self.awaited, "leaving": self.leaving, "locks": locks}

    def do_adopt(self, config):
        if config["number"] != self.config["number"] + 1 or self.awaited or self.leaving:
            return
        for index, owner in enumerate(config["shards"]):
            shard = str(index)
            if owner != self.group and shard in self.shards:
                self.leaving[shard] = self.shards.pop(shard)
            elif owner == self.group and config["number"] == 1:
                self.shards[shard] = {"data": {}, "sessions": {}, "lock": None}
            elif owner == self.group and shard not in self.shards:
                self.awaited.append(shard)
        self.config = config

    def do_install(self, number, shards):
        if number == self.config["number"]:
            self.shards.update({shard: state for shard, state in shards.items() if shard in self.awaited})
            self.awaited = [shard for shard in self.awaited if shard not in shards]
        return number <= self.config["number"]

    def do_delete(self, number, shards):
        if number == self.config["number"]:
            self.leaving = {shard: state for shard, state in self.leaving.items() if shard not in shards}

    def do_enter(self, shard, request):
        if shard not in self.shards:
            return ["elsewhere"]
        state = self.shards[shard]
        latest, results = state["sessions"].get(request[0], [0, None])
        if request[1] <= latest:
            return ["done", results] if request[1] == latest else ["old"]
        if state["lock"]:
            return ["wait"]
        state["lock"] = request
        if int(shard) == shards_of(request[2])[-1]:
            return self.do_finish(shard, request, {})
        return ["entered"]

    def do_finish(self, shard, request, results):
        state = self.shards.get(shard)
        if not state or state["lock"] != request:
            return None
        results[shard] = run(state["data"], part(request[2], int(shard)))
        state["sessions"][request[0]] = [request[1], results]
        state["lock"] = None
        return ["done", results]


class Follower(Caller):
    async def follow(self, ctx, shard, request):
        """Enter a request at a shard, and wait for the results of that shard and all later ones."""
        deadline = ctx.now() + 0.9
        with contextlib.suppress(TimeoutError):
            while ctx.now() < deadline:
                answer = await self.at_shard(ctx, shard, "enter", request)
                if answer[0] in ("done", "old"):
                    return answer[1] if answer[0] == "done" else None
                if answer[0] == "entered":
                    ctx.send(self.config["shards"][shard] + "-agent", Wake())
                await ctx.sleep(0.05)
        return None


class Agent(Follower):
    async def on_start(self, ctx):
        self.prepare(ctx)
        self.group = group_of(ctx.me)
        while True:
            if status := await self.look(ctx):
                config = status["config"]
                for target in config["groups"]:
                    shards = {s: state for s, state in status["leaving"].items() if config["shards"][int(s)] == target}
                    if shards:
                        ctx.send(target + "-agent", Parcel(config["number"], shards))
                if not status["awaited"] and not status["leaving"]:
                    self.background(ctx, "advance", self.advance, config["number"] + 1)
            await ctx.sleep(0.1)

    async def look(self, ctx):
        status = await self.ask(self.group, ["status"], read_only=True)
        if status:
            if status["config"]["number"] > self.config["number"]:
                self.config = status["config"]
            for shard, request in sorted(status["locks"].items()):
                self.background(ctx, (shard, request[0], request[1]), self.forward, ctx, shard, request)
        return status

    async def advance(self, number):
        config = await self.ask(CONTROLLER, ["query", number], read_only=True)
        if config and config["number"] == number:
            await self.ask(self.group, ["adopt", config])

    async def forward(self, ctx, shard, request):
        following = min(other for other in shards_of(request[2]) if other > int(shard))
        if results := await self.follow(ctx, following, request):
            await self.ask(self.group, ["finish", shard, request, results])

    async def on_wake(self, message, sender, ctx):
        await self.look(ctx)

    async def on_parcel(self, message, sender, ctx):
        if await self.ask(self.group, ["install", message.number, message.shards]):
            ctx.send(sender, Receipt(message.number, sorted(message.shards)))

    async def on_receipt(self, message, sender, ctx):
        await self.ask(self.group, ["delete", message.number, message.shards])


class Router(Follower):
    def on_start(self, ctx):
        self.prepare(ctx)

    async def on_store_request(self, message, sender, ctx):
        request = [message.client, message.sequence, message.operations]
        if results := await self.follow(ctx, shards_of(message.operations)[0], request):
            ctx.reply(message, StoreResponse(merge(message.operations, results)))
