"""Push handoffs, ordered shard locks that move, and routers that roll forward the locks they meet.

Model-written from the notebook alone.
"""

import contextlib
import copy

from labsupport import Node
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
        ranked = sorted(groups, key=lambda group: (-shards.count(group), group))
        share, extra = divmod(NUM_SHARDS, len(groups))
        room = {group: share + (rank < extra) for rank, group in enumerate(ranked)}
        free = []
        for shard, owner in enumerate(shards):
            if room.get(owner, 0):
                room[owner] -= 1
            else:
                free.append(shard)
        for group in ranked:
            for _ in range(room[group]):
                shards[free.pop()] = group
        return shards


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


class ShardStore(Machine):
    def __init__(self, group):
        self.group = group
        self.config = EMPTY
        self.shards = {}
        self.awaited = []
        self.outgoing = {}

    def do_status(self):
        return {"number": self.config["number"], "awaited": self.awaited, "outgoing": self.outgoing}

    def do_adopt(self, config):
        if config["number"] != self.config["number"] + 1 or self.awaited:
            return False
        for index, (old, new) in enumerate(zip(self.config["shards"], config["shards"], strict=True)):
            shard = str(index)
            if old == self.group != new:
                self.outgoing[f"{shard}/{config['number']}"] = [new, config["number"], shard, self.shards.pop(shard)]
            elif old is None and new == self.group:
                self.shards[shard] = {"data": {}, "sessions": {}, "lock": None}
            elif old != self.group == new:
                self.awaited.append(shard)
        self.config = config
        return True

    def do_install(self, number, shard, state):
        if number == self.config["number"] and shard in self.awaited:
            self.awaited.remove(shard)
            self.shards[shard] = state
        return number <= self.config["number"]

    def do_delete(self, move):
        self.outgoing.pop(move, None)

    def do_step(self, shard, request, commit):
        if shard not in self.shards:
            return ["elsewhere"]
        state = self.shards[shard]
        client, sequence, operations = request
        latest, results = state["sessions"].get(client, [0, None])
        if sequence <= latest:
            return ["done", results] if sequence == latest else ["old"]
        if state["lock"] not in (None, request):
            return ["locked", state["lock"]]
        if not commit:
            state["lock"] = request
            return ["held"]
        results = run(state["data"], part(operations, int(shard)))
        state["sessions"][client] = [sequence, results]
        state["lock"] = None
        return ["done", results]


class Agent(Caller):
    async def on_start(self, ctx):
        self.prepare(ctx)
        self.group = group_of(ctx.me)
        while True:
            status = await self.ask(self.group, ["status"], read_only=True)
            if status:
                for move, details in sorted(status["outgoing"].items()):
                    self.background(ctx, move, self.push, move, *details)
                if not status["awaited"] and await self.advance(status["number"] + 1):
                    continue
            await ctx.sleep(0.1)

    async def advance(self, number):
        config = await self.ask(CONTROLLER, ["query", number], read_only=True)
        return config and config["number"] == number and await self.ask(self.group, ["adopt", config])

    async def push(self, move, target, number, shard, state):
        if await self.ask(target, ["install", number, shard, state]):
            await self.ask(self.group, ["delete", move])


class Router(Caller):
    def on_start(self, ctx):
        self.prepare(ctx)

    async def on_store_request(self, message, sender, ctx):
        request = [message.client, message.sequence, [list(operation) for operation in message.operations]]
        with contextlib.suppress(TimeoutError):
            results = await self.execute(ctx, request, ctx.now() + 4)
            if results is not None:
                ctx.reply(message, StoreResponse(results))

    async def execute(self, ctx, request, deadline):
        shards = shards_of(request[2])
        results = {}
        steps = [(shard, False) for shard in shards[:-1]] + [(shard, True) for shard in reversed(shards)]
        for shard, commit in steps:
            while (answer := await self.at_shard(ctx, shard, "step", request, commit))[0] == "locked":
                if ctx.now() > deadline:
                    raise TimeoutError
                await self.execute(ctx, answer[1], deadline)
            if answer[0] == "old":
                return None
            if commit:
                results[shard] = answer[1]
        return merge(request[2], results)
